"""No test of ci/test.sh can fail or be skipped without a word."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

STEPS = Path(__file__).parents[1] / "steps.sh"
TWO = "test result: ok. 2 passed; 0 failed; 0 ignored"


def run(steps, ci):
    """Exit code and summary of a script with these steps."""
    with tempfile.TemporaryDirectory() as folder:
        script = f'set -euo pipefail; logs=$1/logs; source "$2"\n{steps}\nfinish'
        words = ["bash", "-c", script, "-", folder, STEPS]
        environment = {**os.environ, "CI": ci}
        ran = subprocess.run(words, env=environment, capture_output=True, text=True, check=False)
    return ran.returncode, ran.stdout.partition(" in total\n")[2]


class Steps(unittest.TestCase):
    def check(self, steps, codes, listed, counts):
        for ci, expected in [("", codes[0]), ("true", codes[1])]:
            code, summary = run(steps, ci)
            self.assertEqual(code, expected, summary)
            self.assertIn(listed, summary)
            self.assertEqual(summary.splitlines()[-1], counts)

    def test_tests_of_rust_and_other_steps_are_counted(self):
        steps = f"step a true; step b echo '{TWO}\n{TWO}'"
        self.check(steps, (0, 0), "", "5 passed, 0 failed, 0 skipped")

    def test_a_step_ends_at_its_first_failure_and_the_next_one_runs(self):
        steps = "two() { false; true; }; step a two; step b true"
        self.check(steps, (1, 1), "a: exit code 1", "1 passed, 1 failed, 0 skipped")

    def test_a_background_step_runs_beside_the_next_one_and_its_failure_counts(self):
        steps = """mkfifo "$logs/met"
            late() { timeout 60 cat "$logs/met"; sleep 0.2; return 3; }
            background_step a late
            step b timeout 60 tee "$logs/met" </dev/null"""
        self.check(steps, (1, 1), "a: exit code 3", "1 passed, 1 failed, 0 skipped")

    def test_a_failed_test_is_named(self):
        output = "test x::y ... FAILED\ntest result: FAILED. 1 passed; 1 failed; 0 ignored"
        steps = f"cargo() {{ echo '{output}'; return 101; }}; step a cargo"
        self.check(steps, (1, 1), "failed:\n  x::y\n", "1 passed, 1 failed, 0 skipped")

    def test_a_program_that_names_no_failed_test_is_listed_beside_the_others(self):
        rerun = "error: test failed, to rerun pass"
        output = f"{rerun} `--test own`\ntest x::y ... FAILED\n{rerun} `--test suite`"
        steps = f"cargo() {{ echo '{output}'; return 101; }}; step a cargo"
        listed = "failed:\n  x::y\n  cargo test --test own\n"
        self.check(steps, (1, 1), listed, "0 passed, 2 failed, 0 skipped")

    def test_the_message_of_a_failed_test_is_repeated(self):
        output = "test x::y ... FAILED\nthread 'x::y' (7) panicked at x.rs:3:5:\n17 timeouts\n"
        steps = f'cargo() {{ echo "{output}"; return 101; }}; step a cargo'
        shown = "failed tests:\n  x.rs:3:5:\n  17 timeouts\n"
        self.check(steps, (1, 1), shown, "0 passed, 1 failed, 0 skipped")

    def test_a_filter_that_selects_nothing_is_a_failure(self):
        steps = "step a echo 'test result: ok. 0 passed; 0 failed; 0 ignored'"
        self.check(steps, (1, 1), "a: no test ran", "0 passed, 1 failed, 0 skipped")

    def test_a_skipped_test_is_listed_and_fails_in_ci(self):
        steps = f"step a echo 'not run: x::y: install redis\n{TWO}'"
        self.check(steps, (0, 1), "x::y: install redis", "1 passed, 0 failed, 1 skipped")

    def test_a_lint_is_listed_and_fails_only_in_ci(self):
        steps = "ci=$CI; two() { false; true; }; step a lint two; step b lint true"
        code, summary = run(steps, "")
        self.assertEqual(code, 0)
        self.assertIn("with warnings, which is a failure with --ci:\n  a\n\n1 passed", summary)
        code, summary = run(steps, "true")
        self.assertEqual(code, 1)
        self.assertIn("failed:\n  a: exit code 1\n\n1 passed", summary)

    def test_a_retry_is_listed(self):
        steps = f"step a echo 'retried: x::y: unknown\n{TWO}'"
        self.check(steps, (0, 0), "retried:\n  x::y: unknown", "2 passed, 0 failed, 0 skipped")

    def test_an_ignored_test_is_a_skipped_one(self):
        steps = f"step a echo 'test x as root ... ignored, no namespaces\n{TWO}'"
        self.check(steps, (0, 1), "x as root: no namespaces", "2 passed, 0 failed, 1 skipped")

    def test_a_slow_test_is_left_to_a_higher_tier(self):
        steps = f"step a echo 'test x ... ignored, slow\n{TWO}'"
        self.check(steps, (0, 0), "", "2 passed, 0 failed, 0 skipped")

    def test_a_script_that_cannot_run_is_listed_with_its_last_line(self):
        steps = "step a sh -c 'echo first; echo install etcd >&2; exit 77'"
        self.check(steps, (0, 1), "a: install etcd", "0 passed, 0 failed, 1 skipped")

    def test_optional_data_are_listed_and_never_fail(self):
        steps = f"step a echo 'not run (optional): x::y: no data\n{TWO}'"
        self.check(steps, (0, 0), "x::y: no data", "1 passed, 0 failed, 1 skipped")
