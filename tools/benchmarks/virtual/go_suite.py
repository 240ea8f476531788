"""Runs the tests of Go's standard library on the real kernel and in virtual time, and compares.

usage: go_suite.py WRACK [PACKAGE...]

It needs `go`, `unshare` and `ip`. Both sides have no route out. It names each test that passes only
on the real kernel, with the end of its output. The last line counts the tests that pass on both.
"""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

PACKAGES = ["net", "os", "os/exec", "os/signal", "sync"]
PATIENCE_S = 40
# Each test has a process of its own. `begun` lets a later run continue behind one that ended a run.
SCRIPT = """cd "$(dirname "$0")/source"
for name in $(cat ../names); do
    [ -e "../$1/$name.begun" ] && continue
    : >"../$1/$name.begun"
    ../tests -test.short -test.v -test.timeout 60s -test.run "^$name\\$" >"../$1/$name" 2>&1
done
exit 1
"""
# The tests are the setup of a member, which then fails, so that no workload follows.
SCENARIO = """title = "The tests of Go"
story = "Only the setup runs."
hypothesis = "The tests pass."
workload = { name = "register", clients = 1, mix = { read = 1, write = 1 } }

[system]
nodes = 1
time = "virtual"
command = "sleep infinity"
setup = "sh {here}/tests.sh virtual"
starts_within = "3000s"

[system.client]
url = "http://{address}:1"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}/{value}" }
"""
AS_A_MEMBER = "ip link set lo up && unshare --map-user=1000 --map-group=1000 sh tests.sh real"
ON_THE_KERNEL = ["unshare", "-rnpf", "--mount-proc", "--kill-child", "sh", "-c", AS_A_MEMBER]


def output(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True)


def run_while_tests_begin(command: list[str], outputs: Path) -> None:
    """A test that never ends, and keeps virtual time nearly still, escapes its own timeout."""
    with open(outputs.parent / "log", "w") as log:
        process = subprocess.Popen(command, cwd=outputs.parent, stdout=log, stderr=log)
    begun = -1
    while process.poll() is None and begun < (begun := len(os.listdir(outputs))):
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(PATIENCE_S)
    process.kill()
    process.wait()


def run(folder: Path, side: str, command: list[str], names: list[str]) -> dict[str, str]:
    """Returns the output of each test."""
    outputs = folder / side
    outputs.mkdir()
    (folder / "names").write_text("\n".join(names))
    for name in names:
        if not (outputs / name).exists():
            run_while_tests_begin(command, outputs)
            if not (outputs / name).exists():
                sys.exit(f"{name} did not start:\n{(folder / 'log').read_text()}")
    return {name: (outputs / name).read_text(errors="replace") for name in names}


def passed(outputs: dict[str, str]) -> list[str]:
    return [name for name, text in outputs.items() if f"\n--- PASS: {name} " in text]


def compare(wrack: str, package: str, folder: Path) -> tuple[int, int]:
    """Returns how many tests pass on both sides, and how many on the real kernel."""
    shutil.copytree(output("go", "list", "-f", "{{.Dir}}", package).strip(), folder / "source")
    output("go", "test", "-c", "-o", folder / "tests", package)
    (folder / "tests.sh").write_text(SCRIPT)
    (folder / "tests.toml").write_text(SCENARIO)
    names = output(folder / "tests", "-test.list", "^Test").split()
    wanted = passed(run(folder, "real", ON_THE_KERNEL, names))
    outputs = run(folder, "virtual", [wrack, "run", "./tests.toml", "--rehearse"], wanted)
    good = passed(outputs)
    print(f"{package}: {len(good)} of {len(wanted)}", flush=True)
    for name in sorted(set(wanted) - set(good)):
        print(f"  {name}", *outputs[name].splitlines()[-6:], sep="\n    ", flush=True)
    return len(good), len(wanted)


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    wrack = os.path.abspath(shutil.which(sys.argv[1]) or sys.argv[1])
    counts = []
    for package in sys.argv[2:] or PACKAGES:
        with tempfile.TemporaryDirectory() as folder:
            counts.append(compare(wrack, package, Path(folder)))
    print(f"{sum(good for good, _ in counts)} of {sum(wanted for _, wanted in counts)}")


if __name__ == "__main__":
    main()
