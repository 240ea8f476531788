"""Measures Wrack under production load, in turns with an earlier build and with SimPy.

It prints the tables of "Production load" in docs/results/speed.md, and needs SimPy.
"""

import argparse
import os
import shlex
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from performance import Rows, duration, print_table, program

HERE = Path(__file__).resolve().parent
SHOP = HERE.parent.parent / "scenarios/architectures/shop.toml"
REPEATS = 3
DESIGNS = ["single-writer", "outbox", "crdt", "raft"]
# A run of this scenario has only a few operations, so that a million runs take minutes.
TINY = """title = "t"
story = "s"
hypothesis = "h"
design.name = "single-writer"
workload = { name = "register", clients = 1, rate = "60/s", mix = { read = 1, write = 1 } }
phases = { faults = "500ms", quiet = "500ms" }
minimum = { ok_operations = 1, reads = 0, overlapping_pairs = 0 }
"""


@dataclass
class Cost:
    cpu_seconds: float
    seconds: float
    megabytes: int

    def cells(self) -> list[str]:
        return [duration(self.cpu_seconds), duration(self.seconds), f"{self.megabytes} MB"]


def measure(command: str) -> Cost:
    """Runs a command, which must pass or report a finding."""
    shutil.rmtree("out", ignore_errors=True)
    with tempfile.TemporaryFile("w+") as output:
        began = time.monotonic()
        process = subprocess.Popen(shlex.split(command), stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode not in (0, 1):
            output.seek(0)
            sys.exit(f"{command} exits with {process.returncode}:\n{output.read()}")
    cpu_seconds = usage.ru_utime + usage.ru_stime
    return Cost(cpu_seconds, time.monotonic() - began, usage.ru_maxrss // 1000)


def in_turns(*commands: str) -> list[float]:
    """The median CPU time of each command."""
    rounds = [[measure(command).cpu_seconds for command in commands] for _ in range(REPEATS)]
    return [statistics.median(times) for times in zip(*rounds, strict=True)]


def write_scenarios() -> None:
    text = (HERE / "production.toml").read_text()
    day = text.replace("5000/s", "50/s").replace("clients = 500", "clients = 5")
    files = {
        "production": text,
        "bare": text.partition("[[slo]]")[0],
        "ten-minutes": text.replace('"40s"', '"580s"'),
        "day": day.replace('"40s"', '"24h"').replace("99%", "99.999%"),
        "shop": SHOP.read_text().replace("600/s", "6000/s").replace("= 16", "= 160"),
        "hour": SHOP.read_text() + '\n[phases]\nfaults = "1h"\n',
        "tiny": TINY,
    }
    for name, content in files.items():
        Path(f"{name}.toml").write_text(content)


def comparisons(wrack: str, earlier: str) -> Rows:
    yield ["work", "CPU time", "the other", "speed-up"]

    def row(name: str, ours: float, other: float) -> list[str]:
        return [name, duration(ours), duration(other), f"{other / ours:.2f}"]

    def against_earlier(name: str, words: str) -> list[str]:
        return row(name, *in_turns(f"{wrack} {words} --out out", f"{earlier} {words} --out out"))

    bare = "run bare.toml --keep none --out out"
    simpy = shlex.join([sys.executable, str(HERE / "production_simpy.py")])
    ours, other, of_simpy = in_turns(f"{wrack} {bare}", f"{earlier} {bare}", simpy)
    yield row("one minute, simulated and checked, against SimPy", ours, of_simpy)
    yield row("one minute, simulated and checked", ours, other)
    yield against_earlier("the same with its cause and report", "run production.toml")
    yield against_earlier("the same as a sweep of one seed", "sweep production.toml --seeds 0..1")
    shop = "run architectures/shop --keep none"
    yield against_earlier("the shop, simulated and checked", shop)
    for design in DESIGNS:
        search = f"sweep search/{design} --variant reference --seeds 0..300 --jobs 1"
        yield against_earlier(f"300 seeds of `search/{design}`", search)


def sizes(wrack: str) -> Rows:
    yield ["run with its cause and report", "CPU time", "time", "memory"]
    for name, file in [
        ("one minute at 5,000 requests a second", "production"),
        ("ten minutes at 5,000 requests a second", "ten-minutes"),
        ("a day at 50 requests a second", "day"),
        ("the shop at 6,000 requests a second", "shop"),
        ("an hour of the shop", "hour"),
    ]:
        yield [name, *measure(f"{wrack} run {file}.toml --keep all --out out").cells()]


def merges(wrack: str) -> Rows:
    yield ["command", "runs", "CPU time", "time", "memory"]
    for runs in (100_000, 1_000_000):
        for shard in (1, 2):
            seeds = f"--seeds 0..{runs} --shard {shard}/2"
            measure(f"{wrack} sweep tiny.toml {seeds} --out {runs}-{shard}")
        for command in ("merge", "gate"):
            cost = measure(f"{wrack} {command} {runs}-1 {runs}-2 --out out")
            yield [f"`wrack {command}`", f"{runs:,}", *cost.cells()]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wrack", type=program)
    parser.add_argument("earlier", type=program, help="the build to compare it with")
    parser.add_argument("--only", choices=["comparisons", "sizes", "merges"], help="one table")
    given = parser.parse_args()
    wrack = shlex.quote(given.wrack)
    tables = {
        "comparisons": comparisons(wrack, shlex.quote(given.earlier)),
        "sizes": sizes(wrack),
        "merges": merges(wrack),
    }
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        write_scenarios()
        for name, rows in tables.items():
            if given.only in (None, name):
                print_table(name.capitalize(), rows)


if __name__ == "__main__":
    main()
