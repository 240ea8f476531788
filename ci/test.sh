#!/usr/bin/env bash
# Runs the tests of the project, locally and in CI. CONTRIBUTING.md lists what is tested where.
#
# Requires Rust, a C compiler and Python; ci/install.sh unpacks other programs into target/programs. The end of the output
# lists each test that failed, did not run or repeated a run. With CI=true, a test that did not run is a failure.
#
# usage: ci/test.sh [--ci] [--all] [--install]
#   --ci        adds further cases, released projects and the gate, and fails on warnings; so does CI=true
#   --all       also adds slow tests that rarely find bugs, and tests the program of the packages
#   --install   installs missing programs as packages of the system; so does CI=true
# shellcheck disable=SC2317,SC2329 # `step` calls the functions
set -euo pipefail
cd "$(dirname "$0")/.."
ci=${CI:-false} all=false
export WRACK_INSTALL=${CI:-false}
for option; do
    case $option in
        --ci) ci=true ;;
        --all) ci=true all=true ;;
        --install) WRACK_INSTALL=true ;;
        *) echo "usage: ci/test.sh [--ci] [--all] [--install]" >&2 && exit 64 ;;
    esac
done
# Benchmarks are built for their lints, and only --all runs them.
targets=(--lib --bins --tests --examples)
[ "$ci" != true ] || targets+=(--benches)
seeds=3 releases=newest
# A Rust test named tier_ci_* needs --ci, and one named tier_all_* needs --all.
skips=(--skip=tier_all_)
[ "$ci" = true ] || skips+=(--skip=tier_ci_)

target=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "${CARGO_TARGET_DIR:-target}" && pwd)
# The folder for the logs of the steps, the reports of the gate (JUnit, SARIF, Markdown) and screenshots of reports.
artifacts=${ARTIFACTS:-$target/artifacts}
logs=$artifacts/steps
# shellcheck source=tools/steps.sh
source tools/steps.sh
# shellcheck source=tools/environment.sh
source tools/environment.sh
wrack=$target/debug/wrack
first=$((RANDOM << 15 | RANDOM))

# Each of these makes a first build slower. Overflows are still checked.
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=false
if $all; then
    seeds=20 releases=all
    export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=true WRACK_ALL_CASES=1
fi
export CARGO_TERM_COLOR=never
# Tests in real time mostly wait. On a single thread, a test that is skipped would not know its name.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(getconf _NPROCESSORS_ONLN) + 1))}

# All packages are always selected, because other features would rebuild the dependencies.
build=(--config 'build.rustc-workspace-wrapper="tools/rustc.sh"' --workspace --locked)
cargo_test() {
    cargo test "${build[@]}" --no-fail-fast "$@"
}

# Huge pages make the compiler faster.
build_all() {
    MALLOC_CONF=thp:always,metadata_thp:always cargo build "${build[@]}" "${targets[@]}" --keep-going "$@"
}

# Cargo repeats the messages of crates that it has built before.
no_warnings() {
    clippy-driver --version || { echo "install clippy: rustup component add clippy" && exit 77; }
    build_all --message-format json >"$scratch/messages.json"
    if grep -q '"reason":"compiler-message"' "$scratch/messages.json"; then
        echo "the build above has warnings" && return 1
    fi
}

quick_tests() {
    cargo_test --tests -- "${skips[@]}"
}

all_tests() {
    PROPTEST_RNG_SEED=$first with_release cargo_test --tests
}

# `cargo fmt` misses templates, and modules that a macro declares.
formatting() {
    rustfmt --version || { echo "install rustfmt: rustup component add rustfmt" && exit 77; }
    git ls-files --error-unmatch Cargo.toml >/dev/null || { echo "this needs a clone of the repository" && exit 77; }
    git ls-files '*.rs' '*.rs.in' | grep -vxFf <(git ls-files --deleted) |
        xargs rustfmt --check --edition 2024 --config skip_children=true
}

gate() {
    # The minimum of operations is that of all seeds together.
    sed -E "s/^(seeds = (\"0\.\.)?)20/\1$seeds/; s/^(ok_operations = )1000/\1$((50 * seeds))/" \
        ci/gate.toml >"$scratch/gate.toml"
    "$wrack" gate scenarios --policy "$scratch/gate.toml" --out "$artifacts/gate"
}

scoreboard_is_current() {
    "$wrack" scoreboard --format markdown >"$scratch/scoreboard.md"
    diff "$scratch/scoreboard.md" docs/results/scoreboard.md || {
        echo "if the change is intended: wrack scoreboard --format markdown > docs/results/scoreboard.md"
        return 1
    }
}

build_release() {
    bash ci/build.sh >"$scratch/program"
}

with_release() {
    WRACK=$wrack "$@"
}

packages() {
    bash ci/package.sh
    bash ci/packages-test.sh
}

# The program for packages has shown that an optimised build works.
installs_from_git() {
    cargo install --git "file://$PWD" --debug --locked --quiet --root "$target/installed" --features clients wrack
    cd "$scratch"
    "$target/installed/bin/wrack" run raft/leader-isolated
    "$target/installed/bin/wrack" init project
    grep '^wrack = { git = ' project/Cargo.toml
    cargo tree --manifest-path project/Cargo.toml --depth 1
}

on_madsim() {
    cargo mad test --locked -p wrack-engines -p wrack --lib --test raft -- --skip on_turmoil
    cargo mad test --locked -p wrack-engines -p wrack --test suite engines::
    cargo mad test --locked -p madsim-store
    ENGINES=madsim SEEDS=1 WRACK=target/madsim/debug/wrack bash tools/engines.sh
}

# Two that take seconds, and need only small packages.
real_bugs() {
    command -v micromamba >/dev/null || { echo "this needs micromamba" && exit 77; }
    MAMBA_ROOT_PREFIX=$target/micromamba MAMBA_REGISTER_ENVS=false \
        python3 -B bugs/run.py write-file-atomic-64 redis-py-977 --wrack "$wrack" --searches 1 --control-budget 0 \
        --results "$scratch/bugs" | tee "$scratch/bugs.md"
    grep -q ': 2 of 2\.$' "$scratch/bugs.md"
}

step "programs that the tests need" bash ci/install.sh "$@"
use_programs "$target/programs"
python=$(python3 -c 'import sys; print(sys.executable)') || { echo "install the package python3" >&2 && exit 1; }
# Version managers such as pyenv start a script before each Python program, which takes longer than the program.
[ "$python" = "$(command -v python3)" ] || PATH=$(dirname "$python"):$PATH

step "formatting" lint formatting
step "lints of Python" lint bash tools/lint-scripts.sh python
step "lints of shell scripts" lint bash tools/lint-scripts.sh shell
step "lints of JavaScript" lint bash tools/lint-scripts.sh javascript
step "licences and sources of dependencies" bash tools/audit.sh licences
step "advisories of dependencies" lint bash tools/audit.sh advisories
step "tests of this script and its tools" python3 -B -m unittest discover -s tools/tests
step "build of program and tests" build_all
if failed; then finish; fi
step "lints of Rust" lint no_warnings

if $all; then
    step "build of the program for packages" build_release
    failed || wrack=$(cat "$scratch/program")
    step "all tests, with that program, all cases and debug assertions, seed $first" all_tests
else
    step "tests, with ${skips[*]}" quick_tests
fi
step "examples in the documentation" cargo_test --doc
step "public API, compared with the last release" python3 -B tools/promise/api.py check "${build[@]}"
step "reports in a browser" bash tools/browser.sh "$wrack" "$scratch" "$artifacts/report"
[ "$ci" = true ] || finish

step "example service without fsync" cargo_test --features kv-service/no-fsync --test holds without_fsync
step "examples and new projects of releases: $releases" python3 -B tools/promise/projects.py "$releases" "${build[@]}"
step "gate: all variants over $seeds seeds, one of them twice" gate
step "reference designs with other clients and networks, seed $first" \
    "$wrack" references --seeds "$first..$((first + 1))" --out "$artifacts/references"
step "etcd and an HTTP service on isolated hosts, as an ordinary user" bash tools/systems.sh "$wrack"
$all || finish

step "documentation without warnings" lint env RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --locked --lib
step "scoreboard: broken variants over 20 seeds" scoreboard_is_current
step "search for two real bugs" real_bugs
step "the same verdicts on simulator and turmoil" with_release bash tools/engines.sh
step "reference designs with 50 random seeds" \
    "$wrack" references --seeds "$((first + 1))..$((first + 51))" --out "$artifacts/references"
step "packages, installed in an empty folder" packages
step "templates for CI systems" bash tools/templates.sh "$wrack" "$scratch/templates"
step "each feature of the library alone" bash tools/features.sh
step "installation from a Git repository" installs_from_git
step "playground: the same results in WebAssembly, and its page in a browser" \
    bash tools/playground-test.sh "$wrack" "$scratch" "$artifacts/playground"
step "quick benchmarks" cargo_test --bench engine --bench runs -- "gossip/5 nodes|leader isolated"
step "madsim: engines, command line, a service, and 13 scenarios with one seed" on_madsim
step "import of exported metrics into Prometheus" bash tools/exports.sh "$wrack" "$scratch"
step "sweeps with GNU parallel and Slurm, with a killed shard" bash tools/shards.sh "$wrack" "$scratch/shards"
finish
