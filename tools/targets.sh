# shellcheck shell=bash
# The Rust targets that `ci/test.sh --all` compiles for, and the toolchain that has them.

# shellcheck disable=SC2034 # for the scripts that read this file
platforms=(aarch64-apple-darwin aarch64-unknown-linux-gnu x86_64-pc-windows-msvc)
# ci/install.sh puts a toolchain here if the machine's own toolchain lacks a target.
cross_toolchain=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "${CARGO_TARGET_DIR:-target}" && pwd)/cross-toolchain

# has_targets TRIPLE...: whether the compiler has a standard library for each target.
has_targets() {
    local triple
    for triple; do
        [ -d "$(rustc --print target-libdir --target "$triple" 2>/dev/null)" ] || return 1
    done
}

# use_targets TRIPLE...: selects a toolchain for these targets, for the rest of the script, or exits with 77.
use_targets() {
    if has_targets "$@"; then return; fi
    [ -x "$cross_toolchain/bin/rustc" ] || { echo "install Rust's targets: rustup target add $*" && exit 77; }
    PATH=$cross_toolchain/bin:$PATH
    echo "using $(rustc --version) from $cross_toolchain"
}
