#!/usr/bin/env bash
# Checks that Wrack's Rust code compiles without warnings for other platforms. It compiles no C, and links and runs nothing.
# Exits 77 if a Rust target is missing.
#
# usage: tools/platforms.sh [TRIPLE...]       the default is every platform in tools/targets.sh
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=tools/targets.sh
source tools/targets.sh
[ $# -gt 0 ] || set -- "${platforms[@]}"
use_targets "$@"

export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-target}/platforms CARGO_INCREMENTAL=0
# Some dependencies compile C in their build scripts, which would need each platform's compiler and SDK.
export TARGET_{CC,CXX,AR,CC_MASM_ASM}="$PWD/tools/fake-cc.sh"
[ "$(uname)" = Darwin ] || export SDKROOT=$PWD/tools
# The fallback toolchain builds one standard library from source, with an unstable option. This is set for all targets,
# because a change would rebuild the procedural macros.
has_targets "$@" || export RUSTC_BOOTSTRAP=1
mkdir -p "$CARGO_TARGET_DIR"
log=$CARGO_TARGET_DIR/check.log

# With --quiet, Cargo prints only warnings and errors, including the warnings of crates that it has checked before.
check() {
    local cargo=(cargo)
    has_targets "$1" || cargo=(cargo -Zbuild-std)
    echo "cargo check --target $*"
    "${cargo[@]}" check --quiet --locked --keep-going --color never -p wrack --target "$@" 2>&1 | tee "$log" &&
        ! grep -q '^warning' "$log"
}

code=0
for triple; do
    # What `cargo install --features clients` builds, and what `cargo wrack` builds.
    check "$triple" --features clients || code=1
    check "$triple" --no-default-features --features play || code=1
done
exit $code
