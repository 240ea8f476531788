#!/usr/bin/env bash
# Compiles a crate of the workspace for `ci/test.sh --ci`, so that one build gives lints, tests and a fast program. Cargo calls
# it as `rustc-workspace-wrapper`. A profile cannot do this: it optimises a library and its unit tests alike, and
# `cargo clippy` goes through all dependencies a second time. No lint ends the build; ci/test.sh reads the warnings.
#
# usage: tools/rustc.sh RUSTC ARGUMENT...
set -euo pipefail

# Beyond those in the development profile, these crates save the full suite more time than their optimisation takes.
# Level z compiles fastest, but calls the generic functions of unoptimised crates where they have them.
case ${CARGO_PKG_NAME:-} in
    wrack-designs | wrack-engines | wrack-guarantees | wrack-nemesis | wrack-parts | wrack-redaction | \
        wrack-runner | wrack-symbols | wrack-tracee | wrack-virtual-time) level=2 ;;
    wrack-checkers | wrack-metrics) level=z ;;
    *) level=0 ;;
esac

# Clippy makes code slower. It sees each library together with its unit tests.
if [[ " $* " == *" --crate-type lib "* ]]; then
    [ "$level" = 0 ] || set -- "$@" -C opt-level="$level" -C codegen-units=1 -C overflow-checks=on
else
    # With ten times the cases, these unit tests take longer to run than to optimise.
    if [[ ${WRACK_ALL_CASES:-} && ${CARGO_CRATE_NAME:-} = wrack_checkers ]]; then
        set -- "$@" -C opt-level=1 -C debug-assertions=on
    else
        set -- "$@" -C opt-level=0
    fi
    if clippy-driver --version >/dev/null 2>&1; then set -- clippy-driver "$@"; fi
fi
exec "$@" --cap-lints warn
