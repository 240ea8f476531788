#!/usr/bin/env bash
# Compiles a crate of the workspace for ci/test.sh, so that one build gives lints, tests and a fast program. Cargo calls
# it as `rustc-workspace-wrapper`. A profile cannot do this: it optimises a library and its unit tests alike, and
# `cargo clippy` goes through all dependencies a second time.
#
# usage: ci/rustc.sh RUSTC ARGUMENT...
set -euo pipefail

# The crates in which runs and checks spend their time. Each has unit tests.
fast=" checkers design-kit designs history nemesis runner sequential sim workloads "
both=(-D warnings -C debuginfo=0)

if [[ $fast == *" ${CARGO_PKG_NAME:+${CARGO_PKG_NAME#wrack-}} "* && " $* " == *" --crate-type lib "* ]]; then
    # Level 1 would call the generic functions of unoptimised crates. Clippy makes code slower; it sees this crate
    # together with its unit tests.
    exec "$@" "${both[@]}" -C opt-level=2 -C codegen-units=1 -C debug-assertions=off -C overflow-checks=on
fi
exec clippy-driver "$@" "${both[@]}"
