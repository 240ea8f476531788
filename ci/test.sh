#!/usr/bin/env bash
# Runs the tests of the project, locally and in CI. CONTRIBUTING.md lists what is tested where.
#
# The quick tests need only Rust, a C compiler and Python. For the other tiers, ci/install.sh unpacks more programs into
# target/programs. The end of the output lists each test that failed, did not run or repeated a run. With CI=true, a test
# that did not run is a failure.
# shellcheck disable=SC2317,SC2329 # `step` calls the functions
set -euo pipefail
cd "$(dirname "$0")/.."

usage='usage: ci/test.sh [--ci | --all] [--install] [--list | --step NAME | --test NAME [-- TARGET...]]
  (no option)   run the quick tests, on the build that "cargo wrack" uses
  --ci          run lints and the tests of all crates, with real databases and a browser (also CI=true)
  --all         also add the slow tests, and test the packaged program
  --install     install missing programs as system packages (also CI=true)
  --list        list all steps with their tiers
  --step NAME   run one step of any tier, after building what it needs
  --test NAME   run the Rust tests of any tier whose names contain NAME
  -- TARGET...  build only these Cargo targets for --test, such as "--lib" or "--test suite"'

usage_error() {
    printf 'error: %s\n\n%s\n' "$1" "$usage" >&2
    exit 64
}

ci=${CI:-false} all=false
mode=tier selection='' test_targets=(--tests)
export WRACK_INSTALL=${CI:-false}
while [ $# -gt 0 ]; do
    case $1 in
        --ci) ci=true ;;
        --all) ci=true all=true ;;
        --install) WRACK_INSTALL=true ;;
        --list | --step | --test)
            [ "$mode" = tier ] || usage_error "use only one of --list, --step and --test"
            mode=${1#--}
            if [ "$mode" != list ]; then
                [[ ${2:-} = [!-]* ]] || usage_error "$1 needs a name"
                selection=$2
                shift
            fi
            ;;
        --)
            [[ $mode = test && $# -gt 1 ]] || usage_error "write --test NAME before --, and Cargo targets after it"
            test_targets=("${@:2}")
            break
            ;;
        -h | --help) echo "$usage" && exit ;;
        *) usage_error "unknown option $1" ;;
    esac
    shift
done
# Benchmarks are built for their lints, and only --all runs them.
targets=(--lib --bins --tests --examples --benches)
seeds=2 releases=newest

target=$(mkdir -p "${CARGO_TARGET_DIR:-target}" && cd "${CARGO_TARGET_DIR:-target}" && pwd)
# The folder for the logs of the steps, the reports of the gate (JUnit, SARIF, Markdown) and screenshots of reports.
artifacts=${ARTIFACTS:-$target/artifacts}
logs=$artifacts/steps
# shellcheck source=tools/environment.sh
source tools/environment.sh
wrack=$target/debug/wrack
# The first seed of the reference runs. Only the nightly tier draws it, so that a commit always gets the same result.
first=1000

if $all; then
    seeds=20 releases=all first=$((RANDOM << 15 | RANDOM))
    export CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=true WRACK_ALL_CASES=1
else
    # Most tests run short commands, which would spend a seventh of their time clearing huge pages.
    export MIMALLOC_ALLOW_THP=0
fi
export CARGO_TERM_COLOR=never
# Tests in real time mostly wait. On a single thread, a test that is skipped would not know its name.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(getconf _NPROCESSORS_ONLN) + 1))}

# A bare `cargo test` runs the same quick tests. Here they have the features of `cargo wrack-systems`, so Cargo reuses that build.
quick_build=(--locked --no-default-features --features 'play,redis')

quick_test() {
    cargo test "${quick_build[@]}" --no-fail-fast "$@"
}

not_in_quick="These were the quick tests, with a quarter of the laws' cases. They left out lints, most crates' unit tests,
most command-line cases, trace hashes beyond the four central designs, real databases, the browser, and the
compatibility checks.
To run those too: bash ci/test.sh --ci (it has its own build, takes up to an hour, and may download 1.2 GB)"

# The other tiers always select all packages, because other features would rebuild the dependencies.
build=(--config 'build.rustc-workspace-wrapper="tools/rustc.sh"' --workspace --features wrack/clients --locked)
cargo_test() {
    cargo test "${build[@]}" --no-fail-fast "$@"
}

build_all() {
    cargo build "${build[@]}" "${targets[@]}" --keep-going "$@"
}

# Cargo repeats the messages of crates that it has built before.
no_warnings() {
    clippy-driver --version || { echo "install clippy: rustup component add clippy" && exit 77; }
    build_all --message-format json >"$scratch/messages.json"
    if grep -q '"reason":"compiler-message"' "$scratch/messages.json"; then
        echo "the build above has warnings" && return 1
    fi
}

rust_tests() {
    export WRACK_CASES=${WRACK_CASES:-full}
    if $all; then
        echo "with the packaged program, all cases, debug assertions and PROPTEST_RNG_SEED=$first"
        export WRACK=$wrack PROPTEST_RNG_SEED=$first
    fi
    if [ "$mode" = test ]; then
        cargo_test "${test_targets[@]}" -- --include-ignored "$selection"
    elif $all; then
        cargo_test --tests -- --include-ignored
    else
        cargo_test --tests -- --include-ignored --skip=tier_all_
    fi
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
    diff "$scratch/scoreboard.md" docs/reference/generated/scoreboard.md || {
        echo "if the change is intended: wrack scoreboard --format markdown > docs/reference/generated/scoreboard.md"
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

# The clone is outside the checkout, or Cargo would merge the two copies of .cargo/config.toml. The original TMPDIR keeps
# socket paths short in the nested test run.
readme_commands() {
    command -v redis-sentinel >/dev/null || { echo "install the packages redis-server and redis-sentinel" && exit 77; }
    TMPDIR=$(dirname "$scratch") python3 -B tools/readme.py .
}

on_madsim() {
    cargo mad test --locked -p wrack-engines -p wrack --lib --test raft -- --include-ignored --skip on_turmoil
    cargo mad test --locked -p wrack-engines -p wrack --test suite -- --include-ignored engines::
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

# Calls a function for each step, in order, with: NAME TIER NEEDS DESCRIPTION COMMAND...
# A step needs only the `source`, the test `build`, or also the `program` under test, which --all builds separately.
# The step `tests` includes the quick tests, so the higher tiers do not repeat the quick steps.
each_step() {
    local visit=$1
    "$visit" quick-build quick source "build of the program and the quick tests" quick_test --no-run --lib --test exhaustive --test suite
    "$visit" quick-units quick source "checkers against their brute-force twins, and metrics" quick_test --lib --test exhaustive
    "$visit" quick-commands quick source "trace hashes, laws, commands, reports and a real program" quick_test --test suite

    "$visit" format ci source "formatting" lint formatting
    "$visit" python ci source "lints of Python" lint bash tools/lint-scripts.sh python
    "$visit" shell ci source "lints of shell scripts" lint bash tools/lint-scripts.sh shell
    "$visit" javascript ci source "lints of JavaScript" lint bash tools/lint-scripts.sh javascript
    "$visit" licences ci source "licences and sources of dependencies" bash tools/audit.sh licences
    "$visit" advisories ci source "advisories of dependencies" lint bash tools/audit.sh advisories
    "$visit" tools ci source "tests of this script and its tools" python3 -B -m unittest discover -s tools/tests
    "$visit" build ci source "build of program and tests" build_all
    "$visit" clippy ci build "lints of Rust" lint no_warnings
    "$visit" dist all source "build of the program for packages" build_release
    "$visit" gate ci program "gate: all variants over $seeds seeds, one of them twice" gate
    "$visit" references ci program "reference designs with other clients and networks, seed $first" \
        "$wrack" references --seeds "$first..$((first + 1))" --out "$artifacts/references"
    "$visit" tests ci program "unit and integration tests" rust_tests
    "$visit" doctests ci build "examples in the documentation" cargo_test --doc
    "$visit" browser ci program "reports in a browser" bash tools/browser.sh "$wrack" "$scratch" "$artifacts/report"
    "$visit" no-fsync ci build "example service without fsync" cargo_test --features kv-service/no-fsync --test holds without_fsync
    "$visit" releases ci build "examples and new projects of releases: $releases" python3 -B tools/releases/projects.py "$releases" "${build[@]}"
    "$visit" systems ci program "etcd and an HTTP service on isolated hosts, as an ordinary user" bash tools/systems.sh "$wrack"

    "$visit" rustdoc all source "documentation without warnings" lint env RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --locked --lib
    "$visit" scoreboard all program "scoreboard: broken variants over 20 seeds" scoreboard_is_current
    "$visit" real-bugs all program "search for two real bugs" real_bugs
    "$visit" turmoil all program "the same verdicts on simulator and turmoil" with_release bash tools/engines.sh
    "$visit" more-references all program "reference designs with 50 random seeds" \
        "$wrack" references --seeds "$((first + 1))..$((first + 51))" --out "$artifacts/references"
    "$visit" packages all source "packages, installed in an empty folder" packages
    "$visit" templates all program "templates for CI systems" bash tools/templates.sh "$wrack" "$scratch/templates"
    "$visit" features all source "each feature of the library alone" bash tools/features.sh
    "$visit" platforms all source "compile checks for macOS, Linux on Arm and Windows" bash tools/platforms.sh
    "$visit" crates all source "crates from cargo package, built outside the checkout" python3 -B tools/crates.py
    "$visit" git-install all source "installation from a Git repository" installs_from_git
    "$visit" playground all program "playground: the same results in WebAssembly, and its page in a browser" \
        bash tools/playground-test.sh "$wrack" "$scratch" "$artifacts/playground"
    "$visit" benchmarks all build "quick benchmarks" cargo_test --bench engine --bench runs -- "gossip/5 nodes|leader isolated"
    "$visit" madsim all source "madsim: engines, command line, a service, and 13 scenarios with one seed" on_madsim
    "$visit" prometheus all program "import of exported metrics into Prometheus" bash tools/exports.sh "$wrack" "$scratch"
    "$visit" shards all program "sweeps with GNU parallel and Slurm, with a killed shard" bash tools/shards.sh "$wrack" "$scratch/shards"
    "$visit" readme all source "the README's commands as written, in a fresh clone" readme_commands
}

print_step() {
    printf '%-16s %-8s %s\n' "$1" "$2" "$4"
}

find_selected_step() {
    if [ "$1" = "$selection" ]; then selected_tier=$2 selected_needs=$3; fi
}

should_run() {
    local name=$1 tier=$2
    case $mode in
        tier) [[ $tier = "$selected_tier" || ($tier = ci && $all = true) ]] ;;
        test) [[ $name = tests || ($name = dist && $all = true) ]] ;;
        step)
            [[ $name = "$selection" ]] ||
                [[ $name = build && $selected_needs != source ]] ||
                [[ $name = dist && $selected_needs = program && $all = true ]]
            ;;
    esac
}

run_step() {
    local name=$1 tier=$2 description=$4
    should_run "$name" "$tier" || return 0
    case $mode/$name in
        # The gate only computes, so it can fill the time in which tests wait for real programs.
        tier/gate) background_step "[$name] $description" "${@:5}" ;;
        *) step "[$name] $description" "${@:5}" ;;
    esac
    case $name in
        build | quick-build) if failed; then finish; fi ;;
        dist) failed || wrack=$(cat "$scratch/program") ;;
    esac
}

selected_tier='' selected_needs=''
case $mode in
    list) each_step print_step && exit ;;
    tier)
        selected_tier=quick
        [ "$ci" != true ] || selected_tier=ci
        [ "$all" != true ] || selected_tier=all
        ;;
    step)
        each_step find_selected_step
        [ -n "$selected_tier" ] || usage_error "no step is named $selection; --list shows the names"
        ;;
esac

# This deletes the previous logs, so it comes after everything that exits without running a step.
# shellcheck source=tools/steps.sh
source tools/steps.sh
if [ "$selected_tier" != quick ]; then
    install=(bash ci/install.sh)
    if $all || [ "$selected_tier" = all ]; then install+=(--all); fi
    step "programs that the tests need" "${install[@]}"
    use_programs "$target/programs"
fi
python=$(python3 -c 'import sys; print(sys.executable)') || { echo "install the package python3" >&2 && exit 1; }
# Version managers such as pyenv start a script before each Python program, which takes longer than the program.
[ "$python" = "$(command -v python3)" ] || PATH=$(dirname "$python"):$PATH

each_step run_step
[ "$selected_tier" != quick ] || finish "$not_in_quick"
finish
