#!/usr/bin/env python3
"""The libraries of the workspace as cargo has built them, so that no check builds them again.

Cargo gives rustdoc the features and the compiled dependencies of a library when it runs the
examples in its documentation. This script stands in for rustdoc there, and prints what it gets.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The commits of all releases, the oldest first.
RELEASES = ["bab2f6a", "8ee29a6", "45dada1", "f8ea408", "0e6c2ac", "4f1a96aa", "dcd20f7d"]
# The exit code of a check that cannot run on this machine. Its last line says why.
CANNOT_RUN = 77


@dataclass
class Library:
    """A call of rustdoc by cargo."""

    arguments: list[str]
    environment: dict[str, str]

    def values(self, option: str) -> list[str]:
        """The values of an option that may occur several times."""
        return [value for name, value in pairwise(self.arguments) if name == option]

    def options(self, *names: str) -> list[str]:
        """These options with their values."""
        return [word for name in names for value in self.values(name) for word in (name, value)]


def libraries(cargo_options: list[str]) -> dict[str, Library]:
    """The libraries by the names of their crates. Builds those that are not current."""
    command = ["cargo", "test", "--doc", "--quiet", *cargo_options]
    environment = {**os.environ, "RUSTDOC": str(Path(__file__).resolve())}
    calls = subprocess.check_output(command, cwd=ROOT, env=environment, text=True)
    found = [Library(**json.loads(call)) for call in calls.splitlines()]
    return {library.values("--crate-name")[0]: library for library in found}


if __name__ == "__main__":
    prefixes = ("CARGO_MANIFEST_", "CARGO_PKG_", "OUT_DIR")
    of_cargo = {name: value for name, value in os.environ.items() if name.startswith(prefixes)}
    print(json.dumps({"arguments": sys.argv[1:], "environment": of_cargo}))
