#!/usr/bin/env bash
# Gets the programs that the tests need and this machine lacks. It unpacks their packages into target/programs, without
# root. With WRACK_INSTALL=true it installs them on the system, which needs root or sudo without a password, and starts
# no service. Both need apt. A test whose program is still missing says later that it did not run.
#
# usage: ci/install.sh [--all]       --all adds the programs of `ci/test.sh --all`
set -euo pipefail
cd "$(dirname "$0")/.."
target=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "${CARGO_TARGET_DIR:-target}" && pwd)
# shellcheck source=tools/targets.sh
source tools/targets.sh

has() {
    local program
    for program; do
        if command -v "$program" >/dev/null; then return; fi
    done
    return 1
}

# from_conda_forge FOLDER PACKAGE...
from_conda_forge() {
    # micromamba stores its packages, and a list of its environments, in the home folder.
    mkdir -p "$target/micromamba"
    [ ! -f ~/.condarc ] || cp ~/.condarc "$target/micromamba"
    HOME=$target/micromamba micromamba create --quiet --yes --channel conda-forge --prefix "$@"
}

# Debian has no package of cargo-deny, and compiling it takes minutes.
if ! has cargo-deny "$target/cargo-deny/bin/cargo-deny"; then
    if has micromamba; then
        from_conda_forge "$target/cargo-deny" cargo-deny=0.19.0
    elif [ "${WRACK_INSTALL:-}" = true ]; then
        cargo install --quiet --locked --debug --root "$target/cargo-deny" cargo-deny@0.19.0
    fi || echo "cargo-deny could not be installed"
fi

# The steps `platforms` and `playground` compile for other targets. A standard library works only with the compiler that
# built it, so the fallback is a whole toolchain.
install_targets() {
    local version=1.100 triple libraries=()
    if has_targets "$@" || [ -x "$cross_toolchain/bin/rustc" ]; then return; fi
    if [ "${WRACK_INSTALL:-}" = true ] && has rustup && rustup target add "$@"; then return; fi
    has micromamba || return 1
    for triple; do
        case $triple in
            # Not every mirror has this library, so tools/platforms.sh builds it from source.
            aarch64-unknown-linux-gnu) libraries+=("rust-src=$version") ;;
            *) libraries+=("rust-std-$triple=$version") ;;
        esac
    done
    rm -rf "$cross_toolchain"
    from_conda_forge "$cross_toolchain" --no-deps "rust=$version" "rust-std-$(rustc --print host-tuple)=$version" "${libraries[@]}"
}

if [[ " $* " == *" --all "* ]]; then
    install_targets wasm32-unknown-unknown "${platforms[@]}" || echo "Rust's targets for other platforms are not installed"
fi

# Sets `portable` to the missing packages that work in any folder, and `fixed` to the other missing ones. A path is given
# for programs that also run as another user, who may be unable to read other folders of PATH.
find_missing() {
    local module python=()
    portable=() fixed=()
    has jq || portable+=(jq)
    has shellcheck || portable+=(shellcheck)
    has /usr/bin/gdb || portable+=(gdb)
    has /usr/bin/javac || portable+=(default-jdk-headless)
    has /usr/bin/etcd || portable+=(etcd-server)
    has /usr/bin/redis-server || portable+=(redis-server)
    has /usr/bin/redis-sentinel || portable+=(redis-sentinel)
    has /usr/lib/postgresql/*/bin/initdb || portable+=(postgresql)
    has /usr/sbin/mariadbd || portable+=(mariadb-server-core)
    has /usr/bin/docker-registry || portable+=(docker-registry)
    has /usr/bin/skopeo || portable+=(skopeo)
    has /usr/sbin/gosu || portable+=(gosu)
    [ -d /usr/share/doc/busybox-static ] || portable+=(busybox-static)
    [ -d /usr/share/zoneinfo ] || fixed+=(tzdata)
    has /usr/bin/openssl || fixed+=(openssl)
    has /usr/bin/c++ || fixed+=(g++)
    has /usr/bin/node || fixed+=(nodejs)
    has npm || fixed+=(npm)
    has chromium chromium-browser google-chrome || fixed+=(chromium)
    has pip3 || python+=(python3-pip)
    has /usr/bin/gunicorn || python+=(gunicorn)
    for module in django psycopg2 redis requests; do
        [ -d "/usr/lib/python3/dist-packages/$module" ] || python+=("python3-$module")
    done
    if has /usr/bin/python3; then portable+=("${python[@]}"); else fixed+=(python3 "${python[@]}"); fi
    [[ " $* " == *" --all "* ]] || return 0
    [ -d /usr/lib/python3/dist-packages/pytest ] || fixed+=(python3-pytest)
    has prometheus || portable+=(prometheus)
    has parallel || portable+=(parallel)
    has slurmctld || fixed+=(slurm-wlm munge)
    python3 -c 'import ensurepip' 2>/dev/null || fixed+=(python3-venv)
}

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

apt_install() {
    as_root env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
        apt-get -qq install -y --no-install-recommends "$@" >/dev/null
}

install_packages() (
    # Packages ask this program before they start a service. That of most containers refuses already.
    policy=/usr/sbin/policy-rc.d
    if ! grep -qsx 'exit 101' $policy; then
        [ ! -e $policy ] || as_root mv $policy $policy.saved
        trap 'as_root rm -f $policy; [ ! -e $policy.saved ] || as_root mv $policy.saved $policy' EXIT
        printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
        as_root chmod 755 $policy
    fi
    echo "installing $*"
    as_root apt-get -qq update || true
    # One package that this distribution lacks must not keep the others out.
    apt_install "$@" || for package; do
        apt_install "$package" || echo "the package $package could not be installed"
    done
)

has apt-get || { echo "this machine has no apt: tests whose programs are missing are skipped" && exit 0; }
find_missing "$@"
if [ "${WRACK_INSTALL:-}" = true ] && [ -n "${portable[*]}${fixed[*]}" ]; then
    if as_root true 2>/dev/null; then
        install_packages "${portable[@]}" "${fixed[@]}"
        rm -rf "$target/programs"
        find_missing "$@"
    else
        echo "nothing is installed: that needs root, or sudo without a password"
    fi
fi
if [ -z "${portable[*]}" ]; then
    rm -rf "$target/programs"
elif ! python3 -B tools/unpack.py "$target/programs" "${portable[@]}"; then
    fixed+=("${portable[@]}")
fi
# tools/summary.py repeats this line.
[ -z "${fixed[*]}" ] || echo "to get the missing programs: sudo apt-get install --no-install-recommends ${fixed[*]}"
