#!/usr/bin/env bash
# Tests the templates for GNU parallel and Slurm with a small sweep that contains a planted failure. One shard
# is killed and run again. The merged result must have the same bytes as a sweep without shards, and the gate must report
# the failure. Exits 77 if a scheduler is missing.
#
# usage: tools/shards.sh WRACK FOLDER
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")/../ci
REAL=$(readlink -f "$1")
mkdir -p "$2"
folder=$(readlink -f "$2")
cd "$folder"

hash parallel jq 2>/dev/null || { echo "install the packages parallel and jq" && exit 77; }
mkdir -p parallel-home
export PARALLEL_HOME=$folder/parallel-home

mkdir -p planted
# A second variant with a planted bug, which the scenario wrongly expects to be valid.
{
    cat "$here/../harness/wrack/tests/two-services.toml"
    printf '[variants.blind_rmw]\nexpect = "valid"\n'
} >planted/short.toml

# This wrapper kills the second shard once, in the middle of its run.
cat >wrack <<'WRACK'
#!/usr/bin/env bash
case " $* " in
*" --shard 2/4 "*)
    if mkdir "$KILLED" 2>/dev/null; then
        "$REAL" "$@" &
        until [ -s "$OUT/2/runs.jsonl" ]; do kill -0 $! || exit 70; done
        kill -9 $!
        wait $!
        exit $?
    fi
    ;;
esac
exec "$REAL" "$@"
WRACK
chmod +x wrack
export WRACK_PROGRAM=wrack REAL SCENARIOS="$folder/planted" SEEDS=0..300 WRACK="$folder/wrack" JOBS=1

# expect CODE COMMAND...
expect() {
    local expected=$1 code=0
    shift
    "$@" >>"$folder/log" 2>&1 || code=$?
    if [ "$code" != "$expected" ]; then
        tail -n 40 "$folder/log" >&2
        echo "$* exits $code, not $expected" >&2
        exit 1
    fi
}
same() {
    cmp whole/runs.jsonl "$1/runs.jsonl" && cmp whole/summary.json "$1/summary.json" &&
        grep -q '<failure' "$REPORTS/junit.xml" && grep -q LUPD "$REPORTS/wrack.sarif"
}

expect 1 "$REAL" sweep "$SCENARIOS" --variant all --seeds "$SEEDS" --out whole

export OUT="$folder/parallel" MERGED="$folder/parallel-merged" REPORTS="$folder/parallel-gate" KILLED="$folder/parallel-killed"
expect 75 bash "$here/parallel.sh" 4
expect 1 bash "$here/parallel.sh" 4
same "$MERGED"
[ -d "$KILLED" ] || { echo "no shard was killed" >&2; exit 1; }
echo "GNU parallel: a killed shard was run again, and the result is complete"

# A fake gh keeps the issues in files. The second night comments on the issues of the first.
mkdir -p gh
touch titles
cat >gh/gh <<'GH'
#!/usr/bin/env bash
case "$1 $2" in
    "issue list") jq --raw-input --slurp 'split("\n") | to_entries | map({ number: .key, title: .value })' titles ;;
    "issue create") echo "$4" >>titles && cat "$6" >>issues.md ;;
    "issue comment") cat "$5" >>comments.md ;;
esac
GH
chmod +x gh/gh
for _ in 1 2; do PATH="$PWD/gh:$PATH" bash "$here/issues.sh" "$REPORTS/gate.json"; done
grep -q "LUPD" titles
cmp issues.md comments.md
replay=$(sed -n 's/.*Replay: `wrack \(.*\)`.*/\1/p' issues.md | head -n 1)
# shellcheck disable=SC2086
expect 1 "$REAL" $replay --out replayed --keep none
echo "a finding has one issue, with a command that replays it"

hash munged slurmctld slurmd sbatch 2>/dev/null && [ "$(id -u)" = 0 ] ||
    { echo "GNU parallel has passed; Slurm needs root, and the packages slurm-wlm and munge" && exit 77; }

# A separate Slurm for this test, which does not affect other installations.
daemons=$folder/daemons
mkdir -p "$daemons/state" "$daemons/spool"
port=$((20000 + $$ % 20000))
(umask 077 && head -c 1024 /dev/urandom >"$daemons/key")
stop() {
    for daemon in slurmd slurmctld munged; do
        pid=$(cat "$daemons/$daemon.pid") && kill "$pid" || continue
        timeout 10 tail --pid="$pid" -f /dev/null || kill -9 "$pid" || true
    done
}
trap stop EXIT
host=$(hostname -s)
cat >"$daemons/slurm.conf" <<CONF
ClusterName=wrack
SlurmctldHost=$host(127.0.0.1)
SlurmctldPort=$port
SlurmdPort=$((port + 1))
AuthType=auth/munge
CredType=cred/munge
AuthInfo=socket=$daemons/socket
SlurmUser=root
SlurmdUser=root
StateSaveLocation=$daemons/state
SlurmdSpoolDir=$daemons/spool
SlurmctldPidFile=$daemons/slurmctld.pid
SlurmdPidFile=$daemons/slurmd.pid
SlurmctldLogFile=$daemons/slurmctld.log
SlurmdLogFile=$daemons/slurmd.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SwitchType=switch/none
MpiDefault=none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
ReturnToService=2
SchedulerParameters=sched_interval=1,bf_interval=1
NodeName=$host NodeAddr=127.0.0.1 CPUs=$(nproc) State=UNKNOWN
PartitionName=all Nodes=$host Default=YES MaxTime=INFINITE State=UP
CONF
munged --force --key-file="$daemons/key" --socket="$daemons/socket" --pid-file="$daemons/munged.pid" \
    --log-file="$daemons/munged.log" --seed-file="$daemons/seed"
slurmctld -f "$daemons/slurm.conf"
slurmd -f "$daemons/slurm.conf"
export SLURM_CONF="$daemons/slurm.conf"

export OUT="$folder/slurm" MERGED="$folder/slurm-merged" REPORTS="$folder/slurm-gate" KILLED="$folder/slurm-killed"
expect 1 timeout 120 bash "$here/slurm/submit.sh" 4
if cmp -s whole/runs.jsonl "$MERGED/runs.jsonl"; then
    echo "a shard was killed, but the result is complete" >&2
    exit 1
fi
expect 1 timeout 120 bash "$here/slurm/submit.sh" 4 2
same "$MERGED"
echo "Slurm: a killed shard was submitted again, and the result is complete"
