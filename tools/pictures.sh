#!/usr/bin/env bash
# Regenerates the manual's pictures and the sample report. Needs Chromium and Python.
#
# usage: tools/pictures.sh WRACK
set -euo pipefail
wrack=$(readlink -f "$(command -v "$1")")
tools=$(dirname "$(readlink -f "$0")")
pictures=$tools/../docs/pictures
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

cd "$folder"
WRACK_PROGRAM=wrack "$wrack" run raft/leader-isolated --variant stale_local_read >/dev/null
page='wrack-out/raft/leader-isolated/stale_local_read/0/report.html'
cp "$page" "$tools/../docs/sample-report.html"
python3 "$tools/browser.py" --pictures chromium "$page" "$pictures"/{report,timeline}.png

cp "$tools/../docs/start/failover.toml" .
WRACK_PROGRAM=wrack "$wrack" run failover.toml --out . >/dev/null || [ $? = 1 ]
python3 "$tools/browser.py" --pictures chromium failover/reference/0/report.html "$pictures/missed.png"

WRACK_PROGRAM=wrack "$wrack" run architectures/shop-slow-payments --out . >/dev/null
python3 "$tools/browser.py" --tall-picture chromium architectures/shop-slow-payments/reference/0/report.html "$pictures/architecture.png"

cp "$tools/../docs/start/shop.toml" .
WRACK_PROGRAM=wrack "$wrack" review shop.toml >/dev/null || [ $? = 1 ]
python3 "$tools/browser.py" --pictures chromium wrack-review/report.html "$pictures/review.png"

python3 -B "$tools/play_browser.py" --pictures chromium "$pictures" "$wrack" play

for study in designs lease retries outbox; do
    WRACK_PROGRAM=wrack "$wrack" sweep "studies/$study" --out "$study" >/dev/null
    python3 "$tools/browser.py" --tall-picture chromium "$study/report.html" "$pictures/study-$study.png"
done
WRACK_PROGRAM=wrack "$wrack" sweep studies/overload --seeds 0..5 --out overload >/dev/null
python3 "$tools/browser.py" --tall-picture chromium overload/report.html "$pictures/study-overload.png"

# incident NAME CHART...
incident() {
    WRACK_PROGRAM=wrack "$wrack" run "incidents/$1" --out . >/dev/null
    python3 "$tools/browser.py" --charts chromium "incidents/$1"/*/0/report.html "$pictures/incident-$1.png" "${@:2}"
}
incident github-2018 latency throughput
incident cloudflare-2020 throughput latency
incident dynamodb-2015 throughput queue-length
incident app-engine-2012 throughput utilisation queue-length
incident github-webhooks-2023 throughput backlog event-lag
