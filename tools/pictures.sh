#!/usr/bin/env bash
# Makes the pictures of the manual again. Needs Chromium.
#
# usage: tools/pictures.sh WRACK
set -euo pipefail
pictures=$(dirname "$(readlink -f "$0")")/../docs/pictures
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

"$1" run raft/leader-isolated --variant stale_local_read --out "$folder" >/dev/null
chromium --headless --no-sandbox --hide-scrollbars --window-size=1200,870 --screenshot="$pictures/report.png" \
    "file://$folder/raft/leader-isolated/stale_local_read/0/report.html"
