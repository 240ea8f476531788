#!/usr/bin/env bash
# Builds the playground: the sandbox of `wrack play` and the simulator in one HTML file; see docs/guides/play.md.
# Exits 77 if Node.js, Cargo or Rust's WebAssembly target is missing.
#
# usage: tools/playground.sh [FILE]
#   FILE   where to write the page; the default is target/playground.html
set -euo pipefail
[[ $# -le 1 && ${1:-} != -* ]] || { echo "usage: tools/playground.sh [FILE]" >&2 && exit 64; }
page=${1:-}
[[ -z $page || $page = /* ]] || page=$PWD/$page
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-target}
triple=wasm32-unknown-unknown

command -v node >/dev/null || { echo "install Node.js 26 or later" && exit 77; }
command -v cargo >/dev/null || { echo "install Rust: https://rustup.rs" && exit 77; }
# shellcheck source=tools/targets.sh
source tools/targets.sh
use_targets $triple

# Panic messages must not publish your home folder. Checkers can be recursive, so they get the stack of a native thread.
CARGO_ENCODED_RUSTFLAGS="--remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=cargo" \
    cargo rustc --locked -p wrack-playground --crate-type cdylib --profile playground --target $triple \
    -- -C link-arg=-zstack-size=$((8 << 20))
node tools/playground/bundle.cjs "$target/$triple/playground/wrack_playground.wasm" "${page:-$target/playground.html}"
