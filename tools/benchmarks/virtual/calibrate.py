"""Cuts the power of real ext4 and XFS, and verifies that the default disk can draw what they leave.

Each pattern runs on a loop mount of a temporary file. The shutdown ioctl then stops that file
system without a flush, and the next mount recovers it. A unit test of the disk reads the states,
and repeats each pattern on the model until a seed gives the same bytes.

It needs root, mkfs.ext4 and mkfs.xfs.
"""

import argparse
import contextlib
import ctypes
import fcntl
import itertools
import mmap
import os
import random
import shutil
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

LIBC = ctypes.CDLL(None, use_errno=True)
SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2
PUNCH_HOLE = 3
START_WRITEBACK, AWAIT_WRITEBACK = 2, 7
PAGE = 4096
# These and the folder `d` are durable before each pattern. Step number N writes bytes of value N.
FILES = {"a": bytes([200]) * 9000, "b": bytes([201]) * 10, "z": bytes(PAGE)}

# Each with the file that the endings refer to.
PATTERNS = [
    ("b", "append b 5"),
    ("b", "append b 5; append b 7"),
    ("b", "append b 9000"),
    ("b", "append b 5; append b 5000"),
    ("b", "append b 5; fdatasync b; append b 7"),
    ("b", "append b 5; writeback b 0 0; append b 7"),
    ("b", "append b 5000; dsync b 9000 5"),
    ("b", "write b 5 10"),
    ("b", "write b 9000 5"),
    ("b", "write b 9000 5; write b 5000 5"),
    ("a", "write a 4000 5000"),
    ("a", "write a 0 5; writeback a 0 0; write a 2 5000"),
    ("a", "truncate a 0; append a 5000"),
    ("a", "truncate a 100"),
    ("a", "truncate a 100; append a 50"),
    ("a", "truncate a 100; truncate a 5000"),
    ("a", "truncate a 100; write a 200 5"),
    ("a", "truncate a 4096; append a 50"),
    ("b", "append b 5000; truncate b 4500"),
    ("b", "truncate b 9000; write b 5 5000"),
    ("b", "allocate b 9000; write b 10 5000"),
    ("b", "allocate b 9000; fsync b; write b 10 5000"),
    ("b", "append b 9000; allocate b 5000"),
    ("a", "punch a 0 4096; write a 5 5"),
    ("a", "punch a 100 8500"),
    ("a", "punch a 100 50"),
    ("a", "append a 5000; punch a 0 9500"),
    ("b", "write b 9000 5; dsync b 0 100"),
    ("b", "write b 9000 5; dsync b 5000 100"),
    ("a", "store a 5; store a 5000"),
    ("a", "store a 5; msync a; store a 6"),
    ("b", "truncate b 9000; store b 5000"),
    ("c", "create c"),
    ("c", "create c; append c 9000"),
    ("d/a", "create d/a; append d/a 5; fsync d"),
    ("e/a", "mkdir e; create e/a; append e/a 5"),
    ("b", "create c; append c 5000; rename c b"),
    ("e", "create c; append c 5000; rename c e"),
    ("b", "create c; append c 5; fsync c; rename c b"),
    ("b", "create c; append c 5; fsync c; rename c b; fsync ."),
    ("d/a", "rename a d/a; append d/a 5"),
    ("c", "link b c; unlink b; append c 5"),
    ("b", "unlink b; create b; append b 5"),
    ("a", "unlink b; write a 0 5"),
    ("a", "write a 0 5; fsync a; unlink b; write a 0 5"),
    ("a", "store a 5; commit; unlink b"),
    ("z", "rename b c; write z 0 5"),
    ("z", "rename b c; store z 5"),
]
# The model is not told of `commit`, `writeback`, `submit` and `interrupt`, which promise nothing.
ENDINGS = [
    "",
    "commit",
    "writeback {} 0 0",
    "writeback {} 0 0; commit",
    "writeback {} 0 4096; commit",
    "writeback {} 4096 4096; commit",
    "submit {}; commit",
    "interrupt {}",
    "fdatasync {}",
    "fsync {}",
]


def listed_patterns() -> Iterator[str]:
    for (name, steps), ending in itertools.product(PATTERNS, ENDINGS):
        yield f"{steps}; {ending.format(name)}" if ending else steps


def random_pattern(seed: int) -> str:
    chance = random.Random(seed)

    def step() -> str:
        name, other = chance.choice("aaabbbcz"), chance.choice(["a", "b", "c", "d/a"])
        offset = chance.choice([0, 5, 100, PAGE, 5000, 8500, 10000])
        length = chance.choice([5, 50, 600, PAGE, 5000])
        frequent = [
            f"append {name} {length}",
            f"write {name} {offset} {length}",
            f"truncate {name} {offset}",
            f"writeback {name} {offset // PAGE * PAGE} {chance.choice([0, PAGE])}",
            "commit",
        ]
        rare = [f"{verb} {name}" for verb in ["fsync", "fdatasync", "submit", "unlink"]]
        rare += [f"{verb} {name} {other}" for verb in ["rename", "link"]]
        rare += [f"{verb} {name} {offset} {length}" for verb in ["punch", "dsync"]]
        rare += [f"allocate {name} {offset + length}", f"store {name} {offset}"]
        return chance.choice([*frequent * 3, *rare, "create c", "fsync ."])

    return "; ".join(step() for _ in range(chance.randint(3, 8)))


def verify(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def interrupted_sync(file: int) -> None:
    with contextlib.suppress(OSError):
        os.fsync(file)


class Trial(contextlib.ExitStack):
    """One pattern. Its descriptors stay open until the power fails, since `close` can write."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.folder = folder
        shutil.rmtree(folder, ignore_errors=True)
        (folder / "d").mkdir(parents=True)
        for name, data in FILES.items():
            (folder / name).write_bytes(data)
        self.other, self.root = self.open("../other", os.O_CREAT), self.open(".")
        verify(LIBC.syncfs(self.root))
        # The times of files advance in steps of up to 10 ms.
        time.sleep(0.011)

    def open(self, name: str, flags: int = 0) -> int:
        path = self.folder / name
        file = os.open(path, flags | (os.O_RDONLY if name in (".", "d") else os.O_RDWR))
        self.callback(os.close, file)
        return file

    def step(self, words: list[str], byte: bytes) -> None:
        match words:
            case ["commit"]:
                os.ftruncate(self.other, os.fstat(self.other).st_size + 1)
                os.fsync(self.other)
            case ["create", name]:
                self.open(name, os.O_CREAT | os.O_EXCL)
            case ["mkdir" | "unlink" | "rename" | "link" as verb, *names]:
                getattr(os, verb)(*(self.folder / name for name in names))
            case [verb, name, *numbers]:
                file = self.open(name, os.O_DSYNC if verb == "dsync" else 0)
                self.use_file(file, verb, [int(number) for number in numbers], byte)

    def use_file(self, file: int, verb: str, numbers: list[int], byte: bytes) -> None:
        # After `fstat`, the next write would get a finer time, and so an entry in the journal.
        size = os.lseek(file, 0, os.SEEK_END)
        longs = [ctypes.c_long(it) for it in numbers or [0, 0]]
        match verb:
            case "append":
                os.pwrite(file, byte * numbers[0], size)
            case "write" | "dsync":
                os.pwrite(file, byte * numbers[1], numbers[0])
            case "truncate":
                os.ftruncate(file, numbers[0])
            case "allocate":
                os.posix_fallocate(file, 0, numbers[0])
            case "punch":
                verify(LIBC.fallocate(file, PUNCH_HOLE, *longs))
            case "store" if size > 0:
                self.enter_context(mmap.mmap(file, 0))[numbers[0] % size] = byte[0]
            case "msync":
                self.enter_context(mmap.mmap(file, 0)).flush()
            case "fsync" | "fdatasync":
                getattr(os, verb)(file)
            case "writeback":
                verify(LIBC.sync_file_range(file, *longs, AWAIT_WRITEBACK))
            case "submit":
                verify(LIBC.sync_file_range(file, *longs, START_WRITEBACK))
            case "interrupt":
                thread = threading.Thread(target=interrupted_sync, args=[file])
                thread.start()
                self.callback(thread.join)

    def cut_power(self, device: str) -> None:
        if os.fstat(self.root).st_dev != os.stat(device).st_rdev:
            sys.exit(f"{self.folder} is not on {device}")
        fcntl.ioctl(self.root, SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))


@contextlib.contextmanager
def loop_device(image: Path, kind: str) -> Iterator[str]:
    image.touch()
    os.truncate(image, 512 << 20)
    subprocess.run([f"mkfs.{kind}", "-q", image], check=True)
    device = subprocess.check_output(["losetup", "--find", "--show", image], text=True).strip()
    try:
        yield device
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)


@contextlib.contextmanager
def mounted(device: str, kind: str, place: Path) -> Iterator[None]:
    verify(LIBC.mount(device.encode(), bytes(place), kind.encode(), ctypes.c_long(0), None))
    try:
        yield
    finally:
        verify(LIBC.umount(bytes(place)))


def state(folder: Path) -> str:
    """Each folder, and each file with its runs of equal bytes: `b=201x10,0x5 d`."""

    def contents(path: Path) -> str:
        runs = itertools.groupby(path.read_bytes())
        return "=" + ",".join(f"{byte}x{len(list(run))}" for byte, run in runs)

    return " ".join(
        str(path.relative_to(folder)) + ("" if path.is_dir() else contents(path))
        for path in sorted(folder.rglob("*"))
    )


def measure(kind: str, patterns: list[str]) -> Iterator[str]:
    with (
        tempfile.TemporaryDirectory() as scratch,
        loop_device(Path(scratch, "image"), kind) as device,
    ):
        place = Path(scratch, "mount")
        place.mkdir()
        for pattern in patterns:
            with mounted(device, kind, place), Trial(place / "files") as trial:
                for number, step in enumerate(pattern.split("; "), 1):
                    with contextlib.suppress(FileNotFoundError, FileExistsError):
                        trial.step(step.split(), bytes([number]))
                trial.cut_power(device)
            with mounted(device, kind, place):
                left = state(place / "files")
            yield f"{kind} | {pattern} | {left}\n"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("states", type=Path, help="the file that gets the states")
    parser.add_argument("--random", type=int, default=1000, help="the number of random patterns")
    parser.add_argument("--seed", type=int, default=0, help="that of the first random pattern")
    parser.add_argument("--measure-only", action="store_true", help="do not run the model")
    options = parser.parse_args()
    seeds = range(options.seed, options.seed + options.random)
    patterns = [*listed_patterns(), *map(random_pattern, seeds)]
    # Another mount namespace with a copy of the mount would keep the file system from ending.
    verify(LIBC.unshare(0x20000))  # CLONE_NEWNS
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    with options.states.open("w", buffering=1) as states:
        for kind in ["ext4", "xfs"]:
            states.writelines(measure(kind, patterns))
    if options.measure_only:
        return 0
    test = "cargo test -p wrack-virtual-time --lib disk::tests::calibration -- --nocapture"
    variables = {**os.environ, "WRACK_DISK_STATES": str(options.states.resolve())}
    return subprocess.call(test.split(), cwd=Path(__file__).parent, env=variables)


if __name__ == "__main__":
    sys.exit(main())
