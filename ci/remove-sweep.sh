#!/usr/bin/env bash
# Removes the sweep in a folder, if there is one. Other files stay, and so do the folders that contain them.
#
# usage: ci/remove-sweep.sh FOLDER
set -euo pipefail
[ -f "$1/sweep.json" ] || exit 0
cd "$1"
# A stored run is in SCENARIO/VARIANT/SEED.
results=()
while IFS= read -r -d '' file; do results+=("${file%/*}"); done < <(find . -mindepth 4 -name result.json -print0)
for result in ${results[@]+"${results[@]}"}; do
    grep -q '"scenario_hash"' "$result/result.json" || continue
    rm -rf "$result/members"
    rm -f "$result"/{history.jsonl,picture.json,report.html,wrack-run.css,result.json}
    rmdir -p "$result" 2>/dev/null || true
done
rm -f functions/????????.json runs.jsonl findings.jsonl summary.json report.html wrack-sweep.css figures.csv coverage.lcov explaining
rm sweep.json
rmdir functions "$PWD" 2>/dev/null || true
