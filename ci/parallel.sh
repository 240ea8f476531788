#!/usr/bin/env bash
# Runs a sweep with GNU parallel, on this machine or, with --sshlogin, on several machines that share OUT. Then merges
# the shards and runs the gate. Running it again continues unfinished shards.
#
# usage: ci/parallel.sh N [OPTIONS OF PARALLEL]
# environment: as ci/shard.sh and ci/merge.sh
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
shards=$1
shift
failed=0
# Other machines get only the variables that --env names.
seq "$shards" | JOBS=${JOBS:-1} parallel --will-cite --env SCENARIOS,SYSTEM,SEEDS,TIME_LIMIT,CPU_LIMIT,OUT,WRACK,JOBS \
    ${1+"$@"} --quote bash "$here/shard.sh" {} "$shards" || failed=$?
code=0
bash "$here/merge.sh" || code=$?
if [ "$failed" -ne 0 ]; then
    echo "$failed of $shards shards did not finish: run the same command again" >&2
    exit 75
fi
exit "$code"
