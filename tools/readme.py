"""Runs every command in the README's `sh` blocks as written, in a fresh clone of HEAD.

usage: tools/readme.py REPOSITORY

A command must succeed, unless its comment is `# exits N`. A `play` command must serve its page.
This covers the Cargo aliases and their builds; harness/wrack/tests/suite/readme.rs checks output.
It prints the CPU time of each command, for the table in docs/results/speed.md.
"""

import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

# Variables that ci/test.sh or a CI system sets, and that a new user would not have.
TEST_SETTINGS = re.compile(
    r"CI|ARTIFACTS|RUST_TEST_THREADS|MIMALLOC_ALLOW_THP|WRACK(_.*)?"
    r"|CARGO_(TARGET_DIR|INCREMENTAL|PROFILE_.*)"
)
LOCAL_URL = re.compile(r"http://(?:127\.0\.0\.1|localhost):\d+\S*")


def commands(readme: str) -> list[str]:
    blocks = re.findall(r"^```sh\n(.*?)^```", readme, re.MULTILINE | re.DOTALL)
    lines = [line.strip() for block in blocks for line in block.splitlines()]
    return [line for line in lines if line and not line.startswith("#")]


def serves_page(url: str) -> bool:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(url, timeout=60) as response:
            return b"<html" in response.read()
    except OSError as error:
        print(f"the page could not be loaded: {error}")
        return False


def works(command: str, clone: Path) -> bool:
    """Runs a command, and returns whether it ended as the README says."""
    print(f"$ {command}", flush=True)
    words, _, comment = command.partition(" # ")
    is_server = "play" in words.split()
    with subprocess.Popen(
        ["bash", "-c", f"exec {command}" if is_server else command],
        cwd=clone,
        env={key: value for key, value in os.environ.items() if not TEST_SETTINGS.fullmatch(key)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
    ) as process:
        assert process.stdout is not None
        for line in process.stdout:
            # The indent stops summary.py from counting the nested run's tests a second time.
            print(f"  {line}", end="", flush=True)
            if is_server and (url := LOCAL_URL.search(line)):
                try:
                    return serves_page(url[0])
                finally:
                    process.terminate()
    print(f"exit code {process.returncode}")
    expected = re.match(r"exits (\d+)", comment)
    return not is_server and process.returncode == (int(expected[1]) if expected else 0)


def cpu_seconds_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def main(repository: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        clone = Path(folder) / "wrack"
        subprocess.run(["git", "clone", "--quiet", repository, clone], check=True)
        found = commands((clone / "README.md").read_text(encoding="utf-8"))
        failed = []
        for command in found:
            before = cpu_seconds_of_children()
            if not works(command, clone):
                failed.append(command)
            print(f"CPU time: {cpu_seconds_of_children() - before:.0f} s", flush=True)
    if not found:
        sys.exit("the README has no commands")
    if failed:
        sys.exit("\n  ".join(["these README commands failed:", *failed]))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
