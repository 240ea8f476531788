#!/usr/bin/env bash
# Runs the reference variant of all scenarios over many seeds, none of which may show an anomaly. It is not part
# of CI, because 10,000 seeds take hours on one core. An interrupted run continues when the script runs again.
#
# usage: tools/long-run.sh [SEEDS] [OUT]
set -euo pipefail
cd "$(dirname "$0")/.."
seeds=${1:-10000}
out=${2:-wrack-long-run}

cargo build --release --locked --quiet
wrack=$(cargo metadata --format-version 1 --no-deps --offline |
    sed 's/.*"target_directory":"\([^"]*\)".*/\1/')/release/wrack
"$wrack" sweep scenarios --seeds "0..$seeds" --out "$out" --resume
