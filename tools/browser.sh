#!/usr/bin/env bash
# Tests reports in a real Chromium; see browser.py. Screenshots and printed pages are written to ARTIFACTS.
# Exits 77 if the browser, Python or npm is missing, or if axe-core cannot be fetched.
#
# usage: tools/browser.sh WRACK FOLDER [ARTIFACTS]
set -euo pipefail
wrack=$1
folder=$2/browser
artifacts=${3:-$folder/pictures}

browser=$(command -v chromium || command -v chromium-browser || command -v google-chrome || true)
[ -n "$browser" ] && command -v python3 >/dev/null && command -v npm >/dev/null ||
    { echo "install the packages chromium, npm and python3" && exit 77; }

mkdir -p "$folder/axe"
(cd "$folder/axe" && npm pack --silent --prefer-offline axe-core@4.14.2 >/dev/null && tar xzf axe-core-*.tgz) ||
    { echo "axe-core could not be fetched with npm" && exit 77; }

fails() {
    local code=0
    "$@" || code=$?
    [ "$code" = 1 ] || { echo "$* exits with $code, not 1" >&2 && exit 1; }
}

# The report of a run with an anomaly and a baseline has all panels.
raft=scenarios/raft/leader-isolated.toml
day=scenarios/gamedays/leaders-go-away.toml
"$wrack" run "$raft" --out "$folder/run" >/dev/null
"$wrack" run "$raft" --variant stale_local_read --out "$folder/run" >/dev/null
results=$folder/run/raft/leader-isolated
"$wrack" report "$results/stale_local_read/0" --compare "$results/reference/0" --out "$folder/stale-local-read.html" >/dev/null
sed 's/^at_least = .*/at_least = "99.9%"/' "$raft" >"$folder/strict.toml"
fails "$wrack" run "$folder/strict.toml" --out "$folder/strict" >/dev/null
find "$folder/strict" -name result.json -exec "$wrack" report {} --out "$folder/missed.html" ';' >/dev/null
fails "$wrack" gate "$folder/strict.toml" --seeds 0..1 --out "$folder/gate" >/dev/null
"$wrack" sweep "$raft" --variant stale_local_read --seeds 0..4 --out "$folder/sweep" >/dev/null
"$wrack" sweep studies/retries --set client.backoff=400ms --seeds 0..2 --out "$folder/curves" >/dev/null
"$wrack" sweep studies/retries --seeds 0..1 --out "$folder/heat-maps" >/dev/null
for name in sweep curves heat-maps; do "$wrack" report "$folder/$name" --out "$folder/$name.html" >/dev/null; done
fails "$wrack" check harness/data/importers/tests/data/etcd-stale.log --model cas-register --report "$folder/check.html" >/dev/null
for page in brief run postmortem; do
    "$wrack" gameday "$page" "$day" --out "$folder/day" >/dev/null
done
cp "$folder/day/brief.html" "$folder/gameday-brief.html"
cp "$folder/day/report.html" "$folder/gameday-report.html"
cp "$folder/day/postmortem.html" "$folder/gameday-postmortem.html"
fails "$wrack" review docs/start/shop.toml --out "$folder/review" >/dev/null
# The first step of this day is enough.
awk '/^\[\[step]]/ && seen++ { exit } 1' scenarios/gamedays/on-call.toml >"$folder/on-call.toml"
"$wrack" gameday run "$folder/on-call.toml" --out "$folder/on-call" >/dev/null
# Chromium keeps crash reports and certificates outside of its profile.
export XDG_CONFIG_HOME=$folder/config XDG_DATA_HOME=$folder/data
python3 tools/browser.py "$browser" "$folder/axe/package/axe.min.js" "$artifacts" \
    "$folder"/{stale-local-read,missed,check,sweep,curves,heat-maps,gameday-brief,gameday-report,gameday-postmortem}.html \
    "$folder"/on-call/{dashboard,facilitator}-1.html "$folder/gate/index.html" "$folder/review/report.html"
python3 -B tools/play_browser.py "$browser" "$folder/axe/package/axe.min.js" "$artifacts" \
    "$wrack" "$folder/play"
python3 -B tools/jenkins_browser.py "$browser" "$artifacts" "$folder" \
    run/raft/leader-isolated/stale_local_read/0/report.html sweep/report.html curves/report.html gate/index.html
# The general search injects dozens of faults into each run.
for design in raft outbox single-writer; do
    for seed in 5000 5001; do "$wrack" run "search/$design" --variant reference --seed "$seed" --out "$folder/searched" >/dev/null; done
done
python3 -B tools/labels_browser.py "$browser" "$folder"/searched/search/*/reference/*/report.html "$folder"/{stale-local-read,missed}.html
