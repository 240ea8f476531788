#!/usr/bin/env bash
# Builds the playground, compares its results with those of the native program, and plays it from file:// in Chromium.
# Exits 77 if the browser or a tool of playground.sh is missing.
#
# usage: tools/playground-test.sh WRACK FOLDER [ARTIFACTS]
set -euo pipefail
wrack=$1
folder=$2/playground
artifacts=${3:-$folder/pictures}

browser=$(command -v chromium || command -v chromium-browser || command -v google-chrome || true)
[ -n "$browser" ] || { echo "install the package chromium" && exit 77; }

bash tools/playground.sh "$folder/playground.html"
node tools/playground/compare.cjs "$wrack" "$folder/playground.html" "$folder/runs"
# Chromium keeps crash reports and certificates outside of its profile.
XDG_CONFIG_HOME=$folder/config XDG_DATA_HOME=$folder/data \
    python3 -B tools/playground_browser.py "$browser" "$folder/playground.html" "$artifacts"
