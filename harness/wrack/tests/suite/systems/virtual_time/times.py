"""Prints which times of a file and of two folders each call changes."""

import contextlib
import os
import tempfile
import time

os.chdir(tempfile.mkdtemp())
os.mkdir("one")
os.mkdir("other")
file = os.open("one/file", os.O_RDWR | os.O_CREAT)


def times():
    stats = {"file": os.fstat(file), "one": os.stat("one"), "other": os.stat("other")}
    return {
        (name, kind): getattr(stat, f"st_{kind}time_ns")
        for name, stat in stats.items()
        for kind in "mc"
    }


for call in """
os.write(file, b"x")
os.mkdir("one")
os.mkdir("one/folder")
os.rmdir("one/folder")
os.close(os.open("one/file", os.O_RDWR | os.O_CREAT))
os.close(os.open("one/file", os.O_RDWR | os.O_TRUNC))
os.chmod("one/file", 0o600)
os.link("one/file", "other/link")
os.unlink("other/link")
os.symlink("nowhere", "other/symlink")
os.rename("one/file", "other/file")
os.truncate("other/file", 5)
os.utime("one")
os.utime(file, ns=(5, 4_000_000_000_123_456_789))
""".strip().split("\n"):
    before = times()
    time.sleep(0.02)
    with contextlib.suppress(FileExistsError):
        eval(call)
    print(call, [key for key, value in times().items() if value != before[key]])
print(os.fstat(file).st_atime_ns, os.fstat(file).st_mtime_ns)
os.unlink("other/file")
os.unlink("other/symlink")
os.rmdir("one")
os.rmdir("other")
os.rmdir(os.getcwd())
