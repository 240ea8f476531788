"""The list of real bugs is complete, and the table tells what the sweeps did."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUGS = Path(__file__).parents[2] / "bugs"
sys.path.insert(0, str(BUGS))
import known  # noqa: E402

PINNED = (
    r"conda:pip|conda:[\w-]+=[\d.]+|debian:[\w-]+=[\d:.]+\*|npm:[\w-]+@[\d.]+|pip:[\w-]+==[\d.]+"
)

# Its sweep writes the runs that the description lists. A child then computes until it is stopped.
WRACK = """
import json, os, pathlib, subprocess, sys, tomllib
value = lambda flag: sys.argv[sys.argv.index(flag) + 1]
print(value("--seeds"), sys.argv[-1], file=open(pathlib.Path(__file__).with_name("calls"), "a"))
os.mkdir(value("--out"))
with open(value("--out") + "/runs.jsonl", "w") as runs:
    for seed, code in enumerate(tomllib.load(open(value("--system"), "rb"))["runs"]):
        verdict = {"": "valid", "?": "unknown"}.get(code, "invalid")
        signatures = [{"code": code}] * (verdict == "invalid")
        print(json.dumps({"seed": seed, "verdict": verdict, "signatures": signatures}), file=runs)
    runs.write('{"seed": ')
subprocess.run(["sh", "-c", f"while kill -0 {os.getpid()}; do :; done"])
"""
SYSTEMS = {
    "found": 'runs = ["", "LIVE", "LIN", "EXIT"]',
    "missed": 'runs = ["?", "LIVE"]',
    "correct": 'runs = [""]',
    "broken": "",
}


class List(unittest.TestCase):
    def test_it_has_many_programs_and_languages(self):
        bugs = known.read()
        self.assertGreaterEqual(len(bugs), 15)
        self.assertGreaterEqual(len({bug.program for bug in bugs}), 10)
        self.assertGreaterEqual(len({bug.language for bug in bugs}), 4)

    def test_each_bug_is_complete_and_in_the_manual(self):
        page = (BUGS.parent / "docs/results/bugs.md").read_text()
        for bug in known.read():
            with self.subTest(bug.name):
                self.assertIn(f"[{bug.name}]({bug.source})", page)
                self.assertIn(bug.standing, ["fixed", "acknowledged", "reported", "trade-off"])
                self.assertTrue(bug.codes and bug.finding)
                self.assertNotEqual(bug.subject, bug.control)

    def test_packages_are_pinned_and_descriptions_do_not_steer_the_search(self):
        subjects = {one for bug in known.read() for one in (bug.subject, bug.control) if one}
        self.assertEqual({one.system for one in subjects}, set(BUGS.glob("systems/*.toml")))
        for subject in subjects:
            for package in subject.packages:
                self.assertRegex(package, f"^({PINNED})$")
            text = subject.system.read_text()
            self.assertNotRegex(text, r"\[\[fault|system\.search|\[workload|\[swarm|/opt/|/home/")
            for program in re.findall(r"\{here\}/([\w./-]+)", text):
                self.assertTrue((subject.system.parent / program).is_file(), program)


@unittest.skipUnless(sys.platform == "linux", "processor time is read from /proc")
class Table(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "systems").mkdir()
        (self.folder / "wrack").write_text(f"#!{sys.executable}{WRACK}")
        (self.folder / "wrack").chmod(0o755)
        entries = ""
        for name, text in SYSTEMS.items():
            (self.folder / f"systems/{name}.toml").write_text(text)
            entries += f"[{name}]\nsystem = '{name}'\ncodes = ['LIN']\n"
            entries += "package = 'conda:a=1'\n" if name == "correct" else "package = 'none:a'\n"
            entries += "control.system = 'correct'\n" * (name == "found")
            for key in ("program", "language", "standing", "source", "finding"):
                entries += f"{key} = 'x'\n"
        (self.folder / "list.toml").write_text(entries)

    def benchmark(self, words, path=os.defpath):
        fixed = "--wrack ./wrack --list list.toml --cache cache --searches 1 --jobs 2 --budget 1"
        command = [sys.executable, "-B", BUGS / "run.py", *fixed.split(), *words.split()]
        variables = {**os.environ, "PATH": path}
        return subprocess.run(
            command, cwd=self.folder, env=variables, capture_output=True, text=True, timeout=100
        )

    def test_findings_misses_errors_and_controls_are_told_apart(self):
        ran = self.benchmark("found missed broken --control-budget 1")
        self.assertEqual(
            re.sub(r"\d+ s \|", "N s |", ran.stdout).splitlines()[2:],
            [
                "| [found](x) | LIN: 3 seeds, N s | LIVE | no anomaly: 1 seed, N s |",
                "| [missed](x) | **missed**: 2 seeds (1 unknown), N s | LIVE | none |",
                "| [broken](x) | **error**: 0 seeds, N s |  | none |",
                "",
                "Found in more than half of their searches: 1 of 3.",
            ],
            ran.stderr,
        )
        self.assertEqual(ran.returncode, 1)

    def test_a_finished_search_is_repeated_only_with_other_settings(self):
        for words in ("--searches 1 -- a", "--searches 2 -- a", "--searches 1 -- b"):
            self.benchmark(f"found --control-budget 0 --first-seed 5 {words}")
        calls = (self.folder / "calls").read_text().splitlines()
        self.assertEqual(calls, ["5..10005 a", "10005..20005 a", "5..10005 b"])

    def test_a_code_without_the_message_of_the_bug_is_another_anomaly(self):
        file = self.folder / "list.toml"
        file.write_text(file.read_text().replace("[found]", "[found]\nsays = 'x'\nblind = true"))
        ran = self.benchmark("--blind --control-budget 0")
        self.assertRegex(ran.stdout, r"missed\*\*: 4 seeds, \d+ s \| EXIT, LIN, LIVE")
        self.assertIn("0 of 1.", ran.stdout)

    def test_a_missing_tool_is_named(self):
        ran = self.benchmark("correct", path=str(self.folder))
        self.assertIn("error: micromamba is not in PATH", ran.stderr)
