#!/usr/bin/env bash
# Compiles a crate of the workspace for ci/test.sh, so that one build gives lints, tests and a fast program. Cargo calls
# it as `rustc-workspace-wrapper`. A profile cannot do this: it optimises a library and its unit tests alike, and
# `cargo clippy` goes through all dependencies a second time.
#
# usage: tools/rustc.sh RUSTC ARGUMENT...
set -euo pipefail

# The crates in which runs and checks spend their time. Level 1 calls the generic functions of unoptimised crates where
# they have them, which only the checkers can afford.
case ${CARGO_PKG_NAME:-} in
    wrack-checkers) level=1 ;;
    wrack-design-kit | wrack-designs | wrack-engines | wrack-history | wrack-nemesis) level=2 ;;
    wrack-runner | wrack-sequential | wrack-sim | wrack-workloads) level=2 ;;
    wrack-explain | wrack-history-check | wrack-metrics | wrack-search) level=2 ;;
    wrack-coverage | wrack-redaction | wrack-system-runner | wrack-wire) level=2 ;;
    wrack-symbols | wrack-tracee | wrack-virtual-time) level=2 ;;
    *) level=0 ;;
esac

if [[ $level != 0 && " $* " == *" --crate-type lib "* ]]; then
    # Clippy makes code slower. It sees these libraries together with their unit tests.
    exec "$@" -D warnings -C opt-level="$level" -C codegen-units=1
fi
exec clippy-driver "$@" -D warnings
