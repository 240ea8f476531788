#!/usr/bin/env bash
# Builds the release binary with all optimisations and prints its path. On Linux it needs only glibc 2.28,
# independent of the version on this machine, because Zig links it. Zig is a Python package and is installed
# in target/zig unless cargo-zigbuild is on the path. Exits 77 if Zig is missing and cannot be installed.
#
# usage: ci/build.sh [OPTION OF CARGO]...
set -euo pipefail
cd "$(dirname "$0")/.."
folder=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "${CARGO_TARGET_DIR:-target}" && pwd)
host=$(rustc --print host-tuple)
# Slow to build, so `cargo install` omits them by default.
features=clients

case $host in
    *-linux-gnu) ;;
    *)
        cargo build --profile dist --locked --bin wrack --features "$features" --target-dir "$folder" "$@" >&2
        echo "$folder/dist/wrack"
        exit
        ;;
esac

if ! command -v cargo-zigbuild >/dev/null; then
    export PATH="$folder/zig/bin:$PATH"
    if ! cargo-zigbuild --version >/dev/null 2>&1; then
        { python3 -m venv "$folder/zig" && "$folder/zig/bin/pip" install --quiet --disable-pip-version-check \
            cargo-zigbuild==0.24.1 ziglang==0.17.1; } >&2 || { echo "Zig could not be installed with pip" >&2 && exit 77; }
    fi
fi
cargo zigbuild --profile dist --locked --bin wrack --features "$features" --target-dir "$folder" --target "$host.2.28" "$@" >&2
echo "$folder/$host/dist/wrack"
