"""Measures one build of Wrack, and prints the tables of docs/results/speed.md.

Times are wall-clock times of whole processes, so leave a core idle. Those of running systems are
CPU times; they need etcd, and Redis with Sentinel.
"""

from __future__ import annotations

import argparse
import os
import re
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WRACK_DEV = ["cargo", "run", "--quiet", "--release", "--package=wrack-dev", "--"]
CALM = Path(__file__).resolve().parent / "virtual/calm.toml"
# Reads of lists and grow-only sets return all elements, so their files grow with the square.
HISTORIES = {
    "register": 1_000_000,
    "cas-register": 100_000,
    "queue": 100_000,
    "set": 100_000,
    "counter": 100_000,
    "log": 100_000,
    "mutex": 100_000,
    "rw-register": 100_000,
    "list-append": 100_000,
    "list": 10_000,
    "g-set": 10_000,
}
PAIRS = 9

Rows = Iterator[list[str]]


@dataclass
class Cost:
    """What a process has taken."""

    seconds: float
    megabytes: int
    output: str

    def counted_seconds(self) -> float:
        """The CPU time that a sweep reports. The kernel's count for its process lacks members."""
        return float(re.findall(r"([\d.]+) s of CPU time", self.output)[-1])

    def cells(self) -> list[str]:
        """Time and memory, for a table."""
        return [duration(self.seconds), f"{self.megabytes} MB"]


def duration(seconds: float) -> str:
    """A time with three digits."""
    return f"{seconds * 1000:.3g} ms" if round(seconds, 3) < 1 else f"{seconds:.3g} s"


def measure(words: list[str], code: int = 0) -> Cost:
    """Runs a command, which must end with this exit code."""
    with tempfile.TemporaryFile("w+") as output:
        began = time.monotonic()
        process = subprocess.Popen(words, stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.monotonic() - began
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        if process.returncode != code:
            sys.exit(f"{shlex.join(words)} exits with {process.returncode}:\n{output.read()}")
        return Cost(seconds, usage.ru_maxrss // 1000, output.read())


def runs(wrack: str) -> Rows:
    """Commands on designs."""
    yield ["command", "time", "memory"]
    for command in [
        "run raft/leader-isolated --variant stale_local_read",
        "shrink wrack-out/raft/leader-isolated/stale_local_read/0",
        "sweep raft/leader-isolated --seeds 0..100 --jobs 1 --out raft",
        "sweep studies/lease --jobs 1 --out lease",
        "gameday run on-call",
    ]:
        yield [f"`wrack {command}`", *measure([wrack, *command.split()]).cells()]


def virtual_time(wrack: str) -> Rows:
    """Sweeps of real programs."""
    yield ["system", "with snapshots", "without"]
    # The file of Redis expects an anomaly, which needs a fault.
    for system, code in [("redis", 1), ("etcd", 0)]:
        sweep = [wrack, "sweep", str(CALM), "--system", system, "--seeds", "0..8", "--jobs", "1"]
        warm = measure([*sweep, "--out", f"{system}-warm"], code)
        cold = measure(["env", "WRACK_SNAPSHOT_MB=0", *sweep, "--out", f"{system}-cold"], code)
        yield [f"`{system}`", duration(warm.counted_seconds()), duration(cold.counted_seconds())]


def histories(wrack: str) -> Rows:
    """Checks of generated histories."""
    yield ["model", "operations", "file", "time", "memory"]
    for model, operations in HISTORIES.items():
        file = Path(f"{model}.jsonl")
        keys = 1000 if model in ("rw-register", "list-append") else 1
        size = [f"--operations={operations}", f"--keys={keys}"]
        with file.open("wb") as history:
            command = [*WRACK_DEV, "generate-history", model, *size]
            subprocess.run(command, cwd=ROOT, stdout=history, check=True)
        cost = measure([wrack, "check", str(file), "--model", model])
        yield [f"`{model}`", f"{operations:,}", f"{file.stat().st_size // 10**6} MB", *cost.cells()]
        file.unlink()


def beside_peer(wrack: str, peer: str, folder: Path) -> Rows:
    """Checks of Jepsen's logs of etcd, of which some are invalid, in turns with another checker."""
    yield ["logs", "Wrack", "peer", "ratio"]
    logs = sorted(str(log) for log in folder.glob("*.log") if log.stat().st_size)
    check = [wrack, "check", *logs, "--model", "cas-register"]
    pairs = [(measure(check, 1).seconds, measure([peer, *logs]).seconds) for _ in range(PAIRS)]
    ours, theirs = map(statistics.median, zip(*pairs, strict=True))
    yield [str(len(logs)), duration(ours), duration(theirs), f"{theirs / ours:.1f}"]


def print_table(title: str, rows: Rows) -> None:
    """Prints each row as soon as it is measured."""
    head = next(rows)
    print(f"\n## {title}\n\n| {' | '.join(head)} |\n|{'---|' * len(head)}")
    for row in rows:
        print(f"| {' | '.join(row)} |", flush=True)


def program(name: str) -> str:
    """The absolute path of a program."""
    path = shutil.which(name)
    if path is None:
        raise argparse.ArgumentTypeError(f"{name} is no program")
    return str(Path(path).absolute())


def main() -> None:
    """Measures in a temporary folder."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wrack", type=program)
    parser.add_argument("--peer", type=program, help="a checker whose arguments are logs of etcd")
    parser.add_argument("--logs", type=Path, help="the folder with those logs")
    given = parser.parse_args()
    if bool(given.peer) != bool(given.logs):
        parser.error("--peer and --logs need each other")
    logs = given.logs and given.logs.resolve()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        print_table("Runs", runs(given.wrack))
        print_table("Virtual time", virtual_time(given.wrack))
        print_table("Recorded histories", histories(given.wrack))
        if given.peer:
            print_table("Beside a peer", beside_peer(given.wrack, given.peer, logs))


if __name__ == "__main__":
    main()
