#!/usr/bin/env bash
# Runs all tests of the project from a clean checkout, locally and in CI. CONTRIBUTING.md lists what is tested
# where.
#
# Requires Rust and a C compiler. The script installs a browser, etcd, Zig and linters for CI templates if it can.
# Tests without their tools are skipped and listed at the end; with CI=true, skipped tests are a failure.
#
# usage: ci/test.sh [--all]       --all adds slow tests that rarely find bugs
set -euo pipefail
cd "$(dirname "$0")/.."
case "${1:-}" in
    "") all=false ;;
    --all) all=true ;;
    *) echo "usage: ci/test.sh [--all]" >&2 && exit 64 ;;
esac
# The folder for reports of the gate (JUnit, SARIF, Markdown) and screenshots of reports.
artifacts=${ARTIFACTS:-target/artifacts}
root=$(mktemp -d)
background=
trap '[ -z "$background" ] || kill "$background"; rm -rf "$root"' EXIT

# Version managers such as pyenv start a script before each Python program, which takes longer than the program.
if python=$(python3 -c 'import sys; print(sys.executable)') && [ "$python" != "$(command -v python3)" ]; then
    PATH=$(dirname "$python"):$PATH
fi

times=()
skipped=()
name=
began=0
# Starts a step, and records the duration of the previous one.
step() {
    [ -z "$name" ] || times+=("$(printf '%3d:%02d  %s' $(((SECONDS - began) / 60)) $(((SECONDS - began) % 60)) "$name")")
    name=$1
    began=$SECONDS
    [ -z "$name" ] || printf '\n== %s\n' "$name"
}
# Waits for the script in the background, and prints its log.
finish() {
    local code=0
    wait "$background" || code=$?
    background=
    cat "$1"
    return "$code"
}
# Runs a command that exits with 77 if a tool is missing and cannot be installed.
optional() {
    local code=0
    "$@" || code=$?
    case $code in
        0) ;;
        77) skipped+=("$name: a tool is missing, and could not be installed") ;;
        *) exit 1 ;;
    esac
}

step "formatting"
cargo fmt --all --check

# Lints and tests do not use all cores, so the release binary is built at the same time. Link-time optimisation, and
# that of the crate with the commands, take longer than they save here.
build=(bash ci/build.sh)
$all || build+=(--config 'profile.dist.lto="off"' --config profile.dist.package.wrack.opt-level=0)
"${build[@]}" >"$root/program" 2>"$root/build.log" &
background=$!

step "lints"
cargo clippy --workspace --all-targets --locked -- -D warnings

# With examples, all dependencies have the same features as for the lints, so that they are not checked again.
step "documentation"
RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --locked --lib --bins --examples

step "build of the tests"
cargo test --workspace --locked --no-run

step "release binary"
code=0
finish /dev/null || code=$?
case $code in
    0) wrack=$(cat "$root/program") ;;
    77)
        skipped+=("packages: Zig is missing, and could not be installed")
        cargo build --profile dist --locked --features postgresql,redis
        wrack=target/dist/wrack
        ;;
    *) cat "$root/build.log" && exit 1 ;;
esac
wrack=$(readlink -f "$wrack")
export WRACK=$wrack

step "tests; those of the command line use the release binary"
cargo test --workspace --locked

step "example service without fsync"
# All packages are selected, because fewer features would rebuild dependencies. The tests of such examples are
# called `holds`.
cargo test --workspace --locked --features kv-service/no-fsync --test holds

step "scenario gate: all variants over 20 seeds, one of them twice for determinism"
"$wrack" gate scenarios --policy ci/gate.toml --out "$artifacts/gate"

step "the committed scoreboard is up to date"
"$wrack" scoreboard --format markdown >"$root/scoreboard.md"
diff "$root/scoreboard.md" models/designs/SCOREBOARD.md || {
    echo "if the change is intended: wrack scoreboard --format markdown > models/designs/SCOREBOARD.md"
    exit 1
}

first=$((RANDOM << 15 | RANDOM))
step "reference designs with other clients and networks than in their scenarios, 3 random seeds"
"$wrack" references --seeds "$first..$((first + 3))" --out "$artifacts/references"

# Packages are compressed on one core.
if [ "$code" = 0 ]; then
    (bash ci/package.sh "$wrack" && bash ci/packages-test.sh) >"$root/packages.log" 2>&1 &
    background=$!
fi
step "the same verdicts on simulator and turmoil: 13 scenarios, 3 seeds"
bash ci/engines.sh

if [ "$code" = 0 ]; then
    step "packages, installed in an empty folder"
    optional finish "$root/packages.log"
fi

step "etcd and an HTTP service on isolated hosts, as an ordinary user"
optional bash ci/systems.sh "$wrack"

step "reports in a browser, and templates for CI systems"
bash ci/templates.sh "$wrack" "$root/templates" >"$root/templates.log" 2>&1 &
background=$!
optional bash ci/browser.sh "$wrack" "$root" "$artifacts/report"
optional finish "$root/templates.log"

if $all; then
    step "unit tests with all cases, seed $first: comparison with naive algorithms, stories, shrinking"
    PROPTEST_RNG_SEED=$first WRACK_ALL_CASES=1 cargo test --workspace --locked --lib

    step "reference designs with 50 random seeds"
    "$wrack" references --seeds "$((first + 3))..$((first + 53))" --out "$artifacts/references"

    step "each feature of the library alone"
    bash ci/features.sh

    step "installation from a Git repository"
    cargo install --git "file://$PWD" --locked --quiet --root "$root" wrack
    (cd "$root" && bin/wrack run raft/leader-isolated)

    step "quick benchmarks, in the test profile"
    cargo test --workspace --locked --bench engine --bench runs -- "gossip/5 nodes|leader isolated"

    step "madsim, which needs its own build: engines, command line, and 13 scenarios with one seed"
    cargo mad test --locked -p wrack-engines -p wrack --lib --test raft -- --skip on_turmoil
    cargo mad test --locked -p wrack-engines -p wrack --test suite engines::
    ENGINES=madsim SEEDS=1 WRACK=target/madsim/debug/wrack bash ci/engines.sh

    step "import of exported metrics into Prometheus"
    optional bash ci/exports.sh "$wrack" "$root"

    step "sweeps with GNU parallel and Slurm, with a killed shard"
    optional bash ci/shards.sh "$wrack" "$root/shards"
fi
step ""

printf '\nduration of each step in minutes; %d:%02d in total\n' $((SECONDS / 60)) $((SECONDS % 60))
printf '%s\n' "${times[@]}"
if [ "${#skipped[@]}" -gt 0 ]; then
    printf '\nskipped:\n'
    printf '  %s\n' "${skipped[@]}"
    [ "${CI:-}" != true ] || exit 1
fi
printf '\nall tests passed\n'
