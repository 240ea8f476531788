#!/usr/bin/env bash
# Merges all finished shards into one sweep, and runs `wrack gate` on it. The exit code is the gate's, but never 0 if a
# shard did not finish.
#
# usage: ci/merge.sh [OPTION OF THE GATE]...        for example, --write-baseline baseline.json
# environment:
#   POLICY, BASELINE   the gate's files; optional
#   SYSTEM             the system file of the shards. The gate reruns its failing seeds to find their causes
#   REVIEW             the architecture of the shards, if they ran a design review. The gate then runs it with --review
#   REPORTS            the folder for junit.xml, wrack.sarif and the other reports (wrack-gate)
#   OUT (wrack-shards), MERGED (wrack-merged; a sweep in it is replaced), WRACK (wrack), JOBS (all cores)
set -euo pipefail
out=${OUT:-wrack-shards}
merged=${MERGED:-wrack-merged}
options=(--out "${REPORTS:-wrack-gate}")
[ -z "${POLICY:-}" ] || options+=(--policy "$POLICY")
[ -z "${BASELINE:-}" ] || options+=(--baseline "$BASELINE")
[ -z "${JOBS:-}" ] || options+=(--jobs "$JOBS")
if [ -n "${REVIEW:-}" ]; then
    for runs in "$out"/*/review-runs.jsonl; do
        [ ! -f "$runs" ] || options+=(--runs-from "${runs%/*}")
    done
    exec "${WRACK:-wrack}" gate "$REVIEW" --review "${options[@]}" ${1+"$@"}
fi
bash "$(dirname "$0")/remove-sweep.sh" "$merged"

# The folder of an unfinished shard may contain the results of an earlier build.
shards=()
for plan in "$out"/*/sweep.json; do
    shard=${plan%/sweep.json}
    if [ -f "$plan" ] && [ ! -e "$out/unfinished-${shard##*/}" ]; then shards+=("$shard"); fi
done
merge_code=0
if [ ${#shards[@]} -eq 0 ]; then
    echo "$out has no finished shard: nothing was merged" >&2
else
    "${WRACK:-wrack}" merge "${shards[@]}" --out "$merged" || merge_code=$?
fi
[ "$merge_code" -ne 130 ] || exit 130

# The gate also runs if nothing was merged. It then replaces the reports of the previous build with an unknown result.
mkdir -p "$merged"
[ -z "${SYSTEM:-}" ] || options+=(--system "$SYSTEM" --time virtual)
code=0
"${WRACK:-wrack}" gate "$merged" "${options[@]}" ${1+"$@"} || code=$?

# The merge's codes 1 and 2 are verdicts, which the policy can overrule. Higher codes are errors.
[ "$merge_code" -le 2 ] || code=$merge_code
for marker in "$out"/unfinished-*; do
    [ -e "$marker" ] || continue
    echo "shard ${marker##*-} did not finish, so the gate has not seen its runs: see its log, and run it again" >&2
    [ "$code" -ne 0 ] || code=2
done
exit "$code"
