"""Measures how long `wrack play` takes to answer a move, and a look, for the central designs.

usage: play.py WRACK
"""

import json
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from typing import Any

SCENARIOS = [
    "single-writer/lease-expires-in-a-pause",
    "outbox/relay-down",
    "crdt/regions-split",
    "raft/leader-isolated",
]


def ask(url: str, command: dict[str, Any]) -> tuple[float, Any]:
    """Returns the time of a request in milliseconds, and its response."""
    body = json.dumps({"command": command}).encode()
    request = urllib.request.Request(url + "api", body, {"Content-Type": "application/json"})
    began = time.monotonic()
    with urllib.request.urlopen(request) as response:
        answer = json.load(response)
    if answer["problem"]:
        raise SystemExit(f"{command}: {answer['problem']}")
    return (time.monotonic() - began) * 1000, answer


def measure(url: str) -> str:
    nodes = ask(url, {"type": "look"})[1]["nodes"]
    moves: list[dict[str, Any]] = [
        {"type": "act", "move": "crash", "node": nodes[0]},
        {"type": "end", "index": 0},
        {"type": "toggle-link", "ends": nodes[:2]},
        {"type": "act", "move": "set", "key": "client.attempts", "value": "2"},
        {"type": "act", "move": "restart", "node": nodes[1]},
    ]
    of_moves = []
    of_looks = []
    for move in moves:
        of_looks.append(ask(url, {"type": "skip", "by_ms": 4000})[0])
        of_moves.append(ask(url, move)[0])
    times = [statistics.median(of_moves), max(of_moves), max(of_looks)]
    return " | ".join(f"{milliseconds:.0f} ms" for milliseconds in times)


def main() -> None:
    print("| sandbox | median move | slowest move | slowest look |\n|---|---|---|---|")
    for scenario in SCENARIOS:
        with tempfile.TemporaryDirectory() as folder:
            command = [sys.argv[1], "play", scenario, "--out", folder]
            with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
                try:
                    assert server.stdout is not None
                    print(f"| `{scenario}` | {measure(server.stdout.readline().split()[-1])} |")
                finally:
                    server.terminate()


if __name__ == "__main__":
    main()
