#!/usr/bin/env bash
# Checks that the crate `wrack` has no warnings without features and with each feature alone.
set -euo pipefail
cd "$(dirname "$0")/.."
features=$(sed -n '/^\[features\]/,/^\[dependencies\]/s/^\([a-z-]*\) = .*/\1/p' harness/wrack/Cargo.toml)
[ "$(wc -w <<<"$features")" -gt 3 ] || { echo "no features in harness/wrack/Cargo.toml" >&2; exit 1; }
for feature in "" $features; do
    echo "wrack with ${feature:-no features}"
    cargo clippy --quiet --locked -p wrack --no-default-features --features "$feature" -- -D warnings
done
