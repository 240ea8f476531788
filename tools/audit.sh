#!/usr/bin/env bash
# Audits the dependencies with cargo-deny, by the rules of .cargo/deny.toml. Exits 77 if cargo-deny is missing.
#
# usage: tools/audit.sh licences|advisories       `licences` also checks the sources of the dependencies
set -euo pipefail
cd "$(dirname "$0")/.."

# ci/install.sh installs it there.
PATH=${CARGO_TARGET_DIR:-target}/cargo-deny/bin:$PATH
command -v cargo-deny >/dev/null || { echo "run: cargo install --locked cargo-deny" && exit 77; }
# The audit also reads the crates for other platforms, which no build fetches.
cargo fetch --quiet --locked || { echo "the dependencies could not be fetched" && exit 77; }

case ${1:-} in
    licences) cargo-deny --locked check licenses sources ;;
    advisories)
        if cargo-deny fetch db; then
            cargo-deny --locked check advisories
        else
            echo "not run (optional): advisories of dependencies: the database of RustSec cannot be reached"
        fi
        ;;
    *) echo "usage: tools/audit.sh licences|advisories" >&2 && exit 64 ;;
esac
