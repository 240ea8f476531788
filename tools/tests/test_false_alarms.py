"""The list of correct systems is complete, and the table counts each kind of finding."""

import re
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path

from test_bugs import BUGS, PINNED

# The description is the runs of its sweep.
WRACK = '#!/bin/sh\nmkdir sweep && cp "$3" sweep/runs.jsonl\n'
RUNS = """{"verdict": "valid", "exits": []}
{"verdict": "valid", "exits": ["web"]}
{"verdict": "invalid"}
{"verdict": "unknown"}
"""


class List(unittest.TestCase):
    def test_each_system_is_pinned_and_in_the_readme(self) -> None:
        page = (BUGS / "README.md").read_text()
        entries = tomllib.loads((BUGS / "correct.toml").read_text())
        files = {BUGS / entry["system"] for entry in entries.values()}
        self.assertLessEqual(set(BUGS.glob("correct/*.toml")), files)
        for name, entry in entries.items():
            self.assertIn(f"| {name} |", page)
            for package in entry["packages"]:
                self.assertRegex(package, f"^({PINNED})$")
        for file in files:
            for program in re.findall(r"\{here\}/([\w./-]+)", file.read_text()):
                self.assertTrue((file.parent / program).is_file(), program)


@unittest.skipUnless(sys.platform == "linux", "processor time is read from /proc")
class Table(unittest.TestCase):
    def benchmark(self, seeds: str) -> subprocess.CompletedProcess[str]:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "wrack").write_text(WRACK)
        (folder / "wrack").chmod(0o755)
        (folder / "runs").write_text(RUNS)
        (folder / "list").write_text("a = { hard = 'x', system = 'runs', packages = ['none:a'] }")
        words = f"--wrack ./wrack --list list --cache cache --seeds {seeds}".split()
        command = [sys.executable, "-B", str(BUGS / "false_alarms.py"), *words]
        return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=100)

    def test_anomalies_and_exits_are_findings(self) -> None:
        ran = self.benchmark("0..4")
        self.assertIn("| a | x | 2 of 4 | 1 |", ran.stdout)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def test_a_sweep_that_lacks_seeds_is_an_error(self) -> None:
        ran = self.benchmark("0..5")
        self.assertIn("| a | x | 2 of 4, **incomplete** |", ran.stdout)
        self.assertEqual(ran.returncode, 1)
