#!/usr/bin/env bash
# Compiles a crate of the workspace for ci/test.sh, so that one build gives lints, tests and a fast program. Cargo calls
# it as `rustc-workspace-wrapper`. A profile cannot do this: it optimises a library and its unit tests alike, and
# `cargo clippy` goes through all dependencies a second time. No lint ends the build; ci/test.sh reads the warnings.
#
# usage: tools/rustc.sh RUSTC ARGUMENT...
set -euo pipefail

# The crates whose optimisation saves the tests more time than it takes. Level z compiles fastest, but calls the generic
# functions of unoptimised crates where they have them.
case ${CARGO_PKG_NAME:-} in
    wrack-design-kit | wrack-engines | wrack-history | wrack-nemesis) level=2 ;;
    wrack-redaction | wrack-sequential | wrack-sim | wrack-symbols | wrack-tracee | wrack-workloads) level=2 ;;
    wrack-checkers | wrack-designs | wrack-guarantees | wrack-metrics | wrack-runner | wrack-virtual-time) level=z ;;
    *) level=0 ;;
esac

# Clippy makes code slower. It sees each library together with its unit tests.
if [[ " $* " == *" --crate-type lib "* ]]; then
    [ "$level" = 0 ] || set -- "$@" -C opt-level="$level" -C codegen-units=1 -C overflow-checks=on
else
    # With ten times the cases, these unit tests take longer to run than to optimise.
    if [[ ${WRACK_ALL_CASES:-} && ${CARGO_CRATE_NAME:-} = wrack_checkers ]]; then
        set -- "$@" -C opt-level=1 -C debug-assertions=on
    fi
    if clippy-driver --version >/dev/null 2>&1; then set -- clippy-driver "$@"; fi
fi
exec "$@" --cap-lints warn
