"""Ends ci/test.sh: the time of each step, failed, skipped and retried tests, and the counts.

usage: tools/summary.py FOLDER SECONDS [NOTE]

FOLDER contains NN.log and NN.step for each step. NN.step is one line with tabs: exit code, seconds,
seconds of processor time in user and in kernel mode, and name. SECONDS is the elapsed time of all
steps, some of which overlap. NOTE is printed above the counts.
Exits with 1 if a test failed, or if CI is `true` and a test that is not optional did not run.
"""

from __future__ import annotations

import os
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

# The exit code of a script that cannot run on this machine. Its last line says why.
CANNOT_RUN = 77
# The exit code of a lint that has found something, outside of CI.
WARNED = 76

RESULT = re.compile(r"^test result: \w+\. (\d+) passed;", re.MULTILINE)
FAILED = re.compile(r"^test (.+) \.\.\. FAILED$", re.MULTILINE)
# The start of a failed assertion's message, which is far above the summary in a long log.
PANIC = re.compile(r"^thread '(.+?)'.* panicked at (.+(?:\n.+){0,6})", re.MULTILINE)
# A test program that crashed, or that lacks the usual harness, names no failed test.
FAILED_PROGRAM = re.compile(r"^error: test failed, to rerun pass `(.+)`$", re.MULTILINE)
IGNORED = re.compile(r"^test (.+) \.\.\. ignored(?:, (.*))?$", re.MULTILINE)
# The reason of an ignored test that is not quick. The higher tiers run it.
HIGHER_TIER = "slow"
# Written by the crate wrack-skip. Rust's harness counts such a test as passed.
NOT_RUN = re.compile(r"^not run( \(optional\))?: (.+)$", re.MULTILINE)
RETRIED = re.compile(r"^retried: (.+)$", re.MULTILINE)
# Written by ci/install.sh.
ADVICE = re.compile(r"^to get the missing programs: .+$", re.MULTILINE)


@dataclass
class Step:
    """A step of ci/test.sh that has ended."""

    name: str
    code: int
    seconds: float
    processor_seconds: float
    log: str


@dataclass
class Tally:
    """What became of the tests. A step that runs no tests of Rust counts as one test."""

    passed: int = 0
    failed: list[str] = field(default_factory=list)
    panics: list[str] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
    optional: list[str] = field(default_factory=list)
    retried: list[str] = field(default_factory=list)
    warned: list[str] = field(default_factory=list)
    advice: list[str] = field(default_factory=list)

    def add(self, step: Step) -> None:
        """Counts the tests of a step."""
        self.retried += RETRIED.findall(step.log)
        self.advice += ADVICE.findall(step.log)
        if step.code == CANNOT_RUN:
            reason = step.log.strip().rpartition("\n")[2]
            self.skipped.append(f"{step.name}: {reason}")
            return
        if step.code == WARNED:
            self.warned.append(step.name)
            return
        results = RESULT.findall(step.log)
        passed = sum(map(int, results)) if results else int(step.code == 0)
        failed = FAILED.findall(step.log)
        failed += programs_without_a_failed_test(step.log)
        if step.code != 0 and not failed:
            failed = [f"{step.name}: exit code {step.code}"]
        elif passed == 0 and not failed:
            failed = [f"{step.name}: no test ran"]
        not_run = NOT_RUN.findall(step.log)
        self.passed += passed - len(not_run)
        self.failed += failed
        for test, message in PANIC.findall(step.log):
            if test in failed:
                self.panics += [line[:300] for line in message.splitlines()]
        for optional, line in not_run:
            (self.optional if optional else self.skipped).append(line)
        for test, reason in IGNORED.findall(step.log):
            if reason != HIGHER_TIER:
                self.skipped.append(f"{test}: {reason or 'it is marked as ignored'}")


def programs_without_a_failed_test(log: str) -> list[str]:
    """The test programs that failed without saying which test did."""
    *parts, _ = FAILED_PROGRAM.split(log)
    return [
        f"cargo test {program}"
        for output, program in zip(parts[::2], parts[1::2], strict=True)
        if not FAILED.search(output)
    ]


def read(path: Path) -> Step:
    """The step with this file NN.step."""
    code, seconds, user, kernel, name = path.read_text().rstrip("\n").split("\t")
    log = path.with_suffix(".log").read_text(errors="replace")
    return Step(name, int(code), float(seconds), float(user) + float(kernel), log)


def minutes(seconds: float) -> str:
    """A duration as a cell of the table."""
    return "{:3}:{:02}".format(*divmod(round(seconds), 60))


def main(folder: Path, seconds: float, note: str = "") -> int:
    """Prints the summary, and returns the exit code."""
    steps = [read(path) for path in sorted(folder.glob("*.step"))]
    tally = Tally()
    print("\n  time     CPU  step")
    for step in steps:
        tally.add(step)
        print(f"{minutes(step.seconds)}  {minutes(step.processor_seconds)}  {step.name}")
    processor_seconds = sum(step.processor_seconds for step in steps)
    print(f"{minutes(seconds)}  {minutes(processor_seconds)}  in total")

    is_strict = os.environ.get("CI") == "true"
    for heading, lines in [
        ("retried", tally.retried),
        ("with warnings, which is a failure with --ci", tally.warned),
        ("skipped, because optional data are missing", tally.optional),
        ("skipped, which is a failure with CI=true", tally.skipped + tally.advice),
        ("messages of the failed tests", tally.panics),
        ("failed", tally.failed),
    ]:
        if lines:
            print(f"\n{heading}:", *lines, sep="\n  ")
    if note:
        print(f"\n{note}")
    skipped = len(tally.skipped) + len(tally.optional)
    print(f"\n{tally.passed} passed, {len(tally.failed)} failed, {skipped} skipped")
    return int(bool(tally.failed or (is_strict and tally.skipped)))


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), float(sys.argv[2]), *sys.argv[3:]))
