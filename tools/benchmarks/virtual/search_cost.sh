#!/usr/bin/env bash
# Compares what the search of each system costs with two builds of Wrack, and prints a table.
#
# usage: search_cost.sh BEFORE AFTER SEEDS SYSTEM_FILE...       SEEDS is a range such as 0..16
#
# The builds take turns, so that a change in the machine's speed affects both. The CPU time is the one that the sweep reports: `time`
# would miss the members. The table also lists the seeds that were not valid, so that a lost bug shows.
set -euo pipefail
builds=("$(realpath "$1")" "$(realpath "$2")")
seeds=$3
shift 3
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

# Prints the CPU time in seconds, and the seeds that were not valid. An anomaly is no error here.
sweep() {
    rm -rf "$out/sweep"
    (cd "$(dirname "$2")" && "$1" sweep -v --system "$(basename "$2")" --seeds "$seeds" --jobs 1 --out "$out/sweep") \
        >/dev/null 2>"$out/errors" || true
    seconds=$(sed -n 's/^ended after .* and \([0-9.,]*\) s of CPU time$/\1/p' "$out/errors" | tr -d ,)
    if [ -z "$seconds" ]; then
        cat "$out/errors" >&2
        exit 1
    fi
    failed=$(sed -n '/"verdict":"valid"/d; s/^{[^{]*"seed":\([0-9]*\).*/\1/p' "$out/sweep/runs.jsonl" | paste -sd ,)
    echo "$seconds ${failed:-none}"
}

for system; do
    before=$(sweep "${builds[0]}" "$system")
    after=$(sweep "${builds[1]}" "$system")
    echo "$before $after $system"
done | awk '
    BEGIN {
        print "| system | before | after | ratio | not valid before | not valid after |"
        print "|---|---|---|---|---|---|"
    }
    {
        printf "| %s | %.0f s | %.0f s | %.2f | %s | %s |\n", $5, $1, $3, $3 / $1, $2, $4
        logarithms += log($3 / $1)
    }
    END { if (NR > 0) printf "\ngeometric mean of the ratios: %.2f\n", exp(logarithms / NR) }'
