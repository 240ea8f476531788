#!/usr/bin/env bash
# Runs one shard of a sweep, for any scheduler. Running it again continues an interrupted shard. If a program,
# a scenario or an option has changed in the meantime, the shard starts over.
#
# usage: ci/shard.sh I N        the I-th of N shards, I from 1
# environment:
#   SCENARIOS    paths without spaces; by default `scenarios`, or the general search of SYSTEM
#   SYSTEM       a system file; the system runs in virtual time
#   REVIEW       an architecture; the shard then runs its part of that file's design review instead of a sweep
#   SEEDS        A..B; by default 0..1000, or as many as the time allows. A system gets 10 minutes by default
#   TIME_LIMIT   the real time of each shard, such as 10m
#   CPU_LIMIT    the CPU time of each shard
#   OUT (wrack-shards), WRACK (wrack), JOBS (all cores)
set -euo pipefail
if [ -n "${REVIEW:-}" ]; then
    # ci/merge.sh repeats whatever a shard has not finished, so no marker is needed.
    exec "${WRACK:-wrack}" review "$REVIEW" --shard "$1/$2" --resume ${JOBS:+--jobs "$JOBS"} --out "${OUT:-wrack-shards}/$1"
fi
scenarios=${SCENARIOS:-}
[ -n "$scenarios${SYSTEM:-}" ] || scenarios=scenarios
# Bash 3.2 takes an empty array for an unset variable, so this one is never empty.
options=(--variant all --shard "$1/$2" --resume --replace)
[ -z "${SYSTEM:-}" ] || options+=(--system "$SYSTEM" --time virtual)
[ -z "${SEEDS:-}" ] || options+=(--seeds "$SEEDS")
[ -z "${TIME_LIMIT:-}" ] || options+=(--time-limit "$TIME_LIMIT")
[ -z "${CPU_LIMIT:-}" ] || options+=(--cpu-limit "$CPU_LIMIT")
[ -z "${JOBS:-}" ] || options+=(--jobs "$JOBS")
out=${OUT:-wrack-shards}
mkdir -p "$out"
# While this marker exists, the shard's folder may still contain the results of an earlier build. ci/merge.sh checks it.
# Its name has no leading dot, because CI artifacts omit hidden files.
touch "$out/unfinished-$1"
# An earlier build may have had more shards.
for leftover in "$out"/*/sweep.json "$out"/unfinished-*; do
    leftover=${leftover%/sweep.json}
    number=${leftover##*/}
    number=${number#unfinished-}
    if [ "$1" = 1 ] && [[ $number =~ ^[0-9]+$ ]] && [ "$number" -gt "$2" ]; then
        bash "$(dirname "$0")/remove-sweep.sh" "$out/$number"
        rm -f "$out/unfinished-$number"
    fi
done
code=0
# shellcheck disable=SC2086 # There may be several paths.
"${WRACK:-wrack}" sweep $scenarios "${options[@]}" --out "$out/$1" || code=$?
# Exit codes 0, 1 and 2 are verdicts on a part of the seeds; the gate gives the verdict on all of them. Any
# other code means that the shard is not finished.
[ "$code" -le 2 ] || exit "$code"
rm -f "$out/unfinished-$1"
