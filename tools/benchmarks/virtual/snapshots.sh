#!/usr/bin/env bash
# Sweeps seeds with and without snapshots, and prints a row of a table for each system.
#
# usage: snapshots.sh WRACK SCENARIO SEEDS SYSTEM...       SEEDS is a range such as 0..48
set -euo pipefail
wrack=$1 scenario=$2 seeds=$3
shift 3
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

# Prints the CPU time in seconds. An anomaly is no error here.
sweep() {
    rm -rf "${out:?}/$2"
    WRACK_SNAPSHOT_MB=$2 "$wrack" sweep -v "$scenario" --system "$1" --time virtual --seeds "$seeds" --jobs 1 \
        --out "$out/$2" >/dev/null 2>"$out/$2.txt" || true
    sed -n 's/^ended after .* and \(.*\) of CPU time$/\1/p' "$out/$2.txt" | grep . || { cat "$out/$2.txt" >&2 && exit 1; }
}

echo "| system | equal | with | without | snapshots |"
echo "|---|---|---|---|---|"
for system; do
    with=$(sweep "$system" 2048)
    without=$(sweep "$system" 0)
    equal=$(grep -cxFf "$out/0/runs.jsonl" "$out/2048/runs.jsonl" || true)
    told=$(grep -E '^[0-9,]+ runs? (continued from|had no snapshot)' "$out/2048.txt" | paste -sd ';')
    echo "| $system | $equal of $(wc -l <"$out/0/runs.jsonl") | $with | $without | $told |"
done
