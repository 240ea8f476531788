"""Tests what ci/test.sh selects, on a copy in which Cargo and the other scripts are stubs."""

import os
import re
import shutil
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

ROOT = Path(__file__).parents[2]
CARGO = """#!/bin/sh
echo "cargo $*"
case "$*" in
    build*) test ! -e broken ;;
    *no_such_test) echo "test result: ok. 0 passed; 0 failed" ;;
    test*) echo "program: $WRACK"; echo "test result: ok. 1 passed; 0 failed" ;;
esac
"""
WRAPPER = '--config build.rustc-workspace-wrapper="tools/rustc.sh"'
FLAGS = f"{WRAPPER} --workspace --features wrack/clients --locked"


def steps(output: str) -> list[str]:
    """The steps in the summary, in the order in which they started."""
    return re.findall(r"^ *\d+:\d\d +\d+:\d\d  \[(.+?)]", output, re.MULTILINE)


class Selection(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ["bin", "ci", "tools"]:
            (self.folder / name).mkdir()
        for name in ["ci/test.sh", "tools/steps.sh", "tools/environment.sh", "tools/summary.py"]:
            shutil.copy(ROOT / name, self.folder / name)
        for name, text in {
            "bin/cargo": CARGO,
            "ci/install.sh": 'echo "install $*"',
            "ci/build.sh": "echo ./packaged",
        }.items():
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o755)

    def run_script(self, options: str, code: int = 0) -> str:
        # A function wins over any real Cargo, even if the script changes PATH.
        script = 'cargo() { "$STUB" "$@"; }; export -f cargo; bash ci/test.sh "$@" 2>&1'
        stubs = self.folder / "bin"
        environment = {"PATH": f"{stubs}:{os.environ['PATH']}", "STUB": str(stubs / "cargo")}
        command = ["bash", "-c", script, "-", *options.split()]
        ran = subprocess.run(
            command, cwd=self.folder, env=environment, capture_output=True, text=True, check=False
        )
        self.assertEqual(ran.returncode, code, ran.stdout)
        return ran.stdout

    def test_each_tier_runs_the_steps_that_the_list_shows(self) -> None:
        listed = [line.split()[:2] for line in self.run_script("--list").splitlines()]
        self.assertEqual(len(dict(listed)), len(listed), "two steps share a name")
        for option, tiers in [("", "quick"), ("--ci", "ci"), ("--all", "ci all")]:
            expected = [name for name, tier in listed if tier in tiers.split()]
            # Steps without a stub fail, which must not stop the others.
            self.assertEqual(steps(self.run_script(option, code=1 if option else 0)), expected)

    def test_each_tier_skips_the_rust_tests_of_higher_tiers(self) -> None:
        for option, skipped in [("", ["all"]), ("--ci", ["all"]), ("--all", [])]:
            output = self.run_script(f"{option} --step tests")
            self.assertEqual(re.findall(r"--skip=tier_(\w+)_", output), skipped)
            self.assertIn("--tests -- --include-ignored", output)

    def test_the_quick_tier_installs_nothing_and_says_what_it_left_out(self) -> None:
        (self.folder / "ci/install.sh").write_text("exit 1")
        output = self.run_script("")
        self.assertIn(" --test suite\n", output)
        self.assertNotIn("--include-ignored", output)
        self.assertIn("bash ci/test.sh --ci", output.splitlines()[-3])

    def test_the_quick_tier_has_the_build_of_the_aliases(self) -> None:
        output = self.run_script("--step quick-build")
        aliases = tomllib.loads((ROOT / ".cargo/config.toml").read_text())["alias"]
        features = " ".join(word for word in aliases["wrack-systems"] if "-features" in word)
        self.assertIn(f" {features.replace('=', ' ')} ", output)
        self.assertNotIn("--config", output)

    def test_a_step_builds_only_what_it_needs(self) -> None:
        self.assertEqual(steps(self.run_script("--step tests")), ["build", "tests"])
        self.assertEqual(steps(self.run_script("--all --step doctests")), ["build", "doctests"])
        self.assertIn("program: ./packaged", self.run_script("--all --step tests"))

    def test_a_step_of_a_higher_tier_gets_its_programs(self) -> None:
        output = self.run_script("--step rustdoc")
        self.assertEqual(steps(output), ["rustdoc"])
        self.assertIn("install --all", output)

    def test_no_step_runs_on_a_failed_build(self) -> None:
        (self.folder / "broken").touch()
        self.assertEqual(steps(self.run_script("--step tests", code=1)), ["build"])

    def test_one_test_uses_the_flags_of_the_build(self) -> None:
        self.assertIn(f"cargo build {FLAGS} ", self.run_script("--step build"))
        for options, targets in [("", "--tests"), ("-- --test suite", "--test suite")]:
            output = self.run_script(f"--test tier_all_x {options}")
            self.assertEqual(steps(output), ["tests"])
            command = f"cargo test {FLAGS} --no-fail-fast {targets} -- --include-ignored tier_all_x"
            self.assertIn(f"{command}\n", output)

    def test_a_name_that_matches_nothing_is_an_error(self) -> None:
        self.assertIn("no test ran", self.run_script("--test no_such_test", code=1))
        self.assertIn("no step is named test;", self.run_script("--step test", code=64))

    def test_listing_and_usage_errors_preserve_the_previous_logs(self) -> None:
        self.run_script("--step build")
        self.run_script("--list")
        for options in ["--step", "--step x", "--test --ci", "--list --test x", "-- --lib", "x"]:
            self.assertIn("usage:", self.run_script(options, code=64))
        self.assertTrue((self.folder / "target/artifacts/steps/02.log").exists())
