#!/usr/bin/env bash
# Makes the pictures of the manual again. Needs Chromium and Python.
#
# usage: tools/pictures.sh WRACK
set -euo pipefail
tools=$(dirname "$(readlink -f "$0")")
pictures=$tools/../docs/pictures
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

WRACK_PROGRAM=wrack "$1" run raft/leader-isolated --variant stale_local_read --out "$folder" >/dev/null
page=$folder/raft/leader-isolated/stale_local_read/0/report.html
python3 "$tools/browser.py" --pictures chromium "$page" "$pictures"/{report,timeline}.png
