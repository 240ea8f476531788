#!/usr/bin/env bash
# Makes the pictures of the manual again. Needs Chromium and Python.
#
# usage: tools/pictures.sh WRACK
set -euo pipefail
wrack=$(readlink -f "$(command -v "$1")")
tools=$(dirname "$(readlink -f "$0")")
pictures=$tools/../docs/pictures
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

WRACK_PROGRAM=wrack "$wrack" run raft/leader-isolated --variant stale_local_read --out "$folder" >/dev/null
page=$folder/raft/leader-isolated/stale_local_read/0/report.html
python3 "$tools/browser.py" --pictures chromium "$page" "$pictures"/{report,timeline}.png

cd "$folder"
sed '0,/^at_least = .*/s//at_least = "95%"/' "$tools/../scenarios/raft/leader-isolated.toml" >strict.toml
WRACK_PROGRAM=wrack "$wrack" run strict.toml --out . >/dev/null || [ $? = 1 ]
python3 "$tools/browser.py" --pictures chromium strict/reference/0/report.html "$pictures/missed.png"

for study in designs lease retries outbox; do
    WRACK_PROGRAM=wrack "$wrack" sweep "studies/$study" --out "$study" >/dev/null
    python3 "$tools/browser.py" --tall-picture chromium "$study/report.html" "$pictures/study-$study.png"
done
