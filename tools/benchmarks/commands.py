"""Times each command on a small architecture, and on one ten times as large along each axis.

It takes turns with an earlier build, and prints the table of "Commands" in docs/results/speed.md.
"""

import argparse
import os
import shlex
import subprocess
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

from performance import Rows, print_table, program
from play import ask


@dataclass(frozen=True)
class Size:
    rate: int = 40
    seconds: int = 10
    parts: int = 2
    keys: int = 50


SMALL = Size()
SIZES = {
    "small": SMALL,
    "rate": replace(SMALL, rate=10 * SMALL.rate),
    "duration": replace(SMALL, seconds=10 * SMALL.seconds),
    "parts": replace(SMALL, parts=10 * SMALL.parts),
    "keys": replace(SMALL, keys=10 * SMALL.keys),
}
RESULT = "lost/lost/reference/0"
# Later commands read what earlier ones have written.
COMMANDS = {
    "`run`, passing": "run calm.toml --keep none",
    "`run`, missed SLO": "run missed.toml",
    "`run`, anomaly": "run lost.toml --out lost",
    "`report`": f"report {RESULT}",
    "`export`": f"export csv {RESULT}",
    "`check`": f"check {RESULT}/history.jsonl --model register",
    "`new`": "new draft --manifests manifests.yaml",
    "`shrink`": f"shrink {RESULT}",
    "`keep`": "keep wrack-shrunk/lost-reference.toml --max-runs 20",
    "`sweep`": "sweep missed.toml --seeds 0..3 --jobs 1",
    "`gate`": "gate missed.toml --seeds 0..3 --jobs 1",
    "`review`": "review calm.toml --no-fixes",
    "`gameday run`": "gameday run day.toml",
    "`play`, the start": "play missed.toml",
    "`play`, the start and a move": "play missed.toml --fresh",
}
DAY = """title = "t"
objective = "o"
step = [{ scenario = "missed.toml", question = "q", answer = "a" }]
"""
DEPLOYMENT = """---
apiVersion: apps/v1
kind: Deployment
metadata: { name: NAME }
spec:
  replicas: 2
  template:
    metadata: { labels: { app: NAME } }
    spec: { containers: [{ name: NAME, image: NAME }] }
---
apiVersion: v1
kind: Service
metadata: { name: NAME }
spec: { type: LoadBalancer, selector: { app: NAME }, ports: [{ port: 80 }] }
"""


def write_scenarios(folder: Path, size: Size) -> None:
    """A web tier, whose reads ask each of several services, in front of a replicated store."""
    names = [f"backend{number}" for number in range(size.parts)]
    backends = "".join(f'[service.{name}]\ntime = "1ms"\n' for name in names)
    calm = f"""workload = {{ rate = "{size.rate}/s", keys = {size.keys} }}
phases = {{ faults = "{size.seconds}s", quiet = "5s" }}
[service.web]
replicas = 2
timeout = "1s"
endpoint.read.calls = [{{ read = "db" }}, {", ".join(map(repr, names))}]
endpoint.write.calls = [{{ write = "db" }}]
[store.db]
replicas = 1
lag = "300ms"
failover_after = "1s"
{backends}"""
    crash = '[[fault]]\nkind = "crash"\ntarget = "db-1"\nat = "3s"\nfor = "4s"\n'
    promise = 'endpoint.write.promises.no-lost-writes = ["db"]\n[store.db]'
    manifests = (DEPLOYMENT.replace("NAME", name) for name in names)
    (folder / "manifests.yaml").write_text("".join(manifests))
    (folder / "day.toml").write_text(DAY)
    (folder / "calm.toml").write_text(calm)
    (folder / "lost.toml").write_text(calm.replace("[store.db]", promise) + crash)
    (folder / "missed.toml").write_text(
        f'{calm}{crash}[[slo]]\nmetric = "availability"\nat_least = "99.9%"\n'
    )


def measure(wrack: str, command: str, folder: Path) -> str:
    """The CPU time and the memory of a command; a dash if the build cannot do it."""
    quiet = subprocess.DEVNULL
    is_server = command.startswith("play")
    output = subprocess.PIPE if is_server else quiet
    words = [wrack, *shlex.split(command)]
    process = subprocess.Popen(words, cwd=folder, stdout=output, stderr=quiet, text=True)
    if process.stdout is not None:
        url = process.stdout.readline().split()[-1]
        ask(url, {"type": "look"})
        if "--fresh" in command:
            ask(url, {"type": "act", "move": "restart", "node": "web-1"})
        process.terminate()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in (0, 1) and not is_server:
        return "-"
    return f"{usage.ru_utime + usage.ru_stime:.2f} s, {usage.ru_maxrss // 1000} MB"


def rows(builds: dict[str, str], root: Path) -> Rows:
    yield ["command", "build", *SIZES]
    for build in builds:
        for axis, size in SIZES.items():
            (root / build / axis).mkdir(parents=True)
            write_scenarios(root / build / axis, size)
    for name, command in COMMANDS.items():
        cells = [
            [measure(wrack, command, root / build / axis) for build, wrack in builds.items()]
            for axis in SIZES
        ]
        for build, row in zip(builds, zip(*cells, strict=True), strict=True):
            yield [name, build, *row]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("wrack", type=program)
    parser.add_argument("earlier", type=program, help="the build to compare it with")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        builds = {"this": given.wrack, "earlier": given.earlier}
        print_table("Commands", rows(builds, Path(folder)))


if __name__ == "__main__":
    main()
