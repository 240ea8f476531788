"""Changes files by each kind of call during a run, and prints what is left at the next start."""

import ctypes
import mmap
import os
import threading
import time

PAGE = 4096
OLD = [
    "emptied",
    "truncated",
    "punched",
    "sent",
    "stored",
    "msynced",
    "dsynced",
    "ranged",
    "removed",
    "replaced",
]


def write(name, data, flags=0):
    file = os.open(name, os.O_RDWR | os.O_CREAT | flags)
    os.write(file, data)
    return file


def change():
    time.sleep(1.2)
    # That of the store, which follows. Its syncs would commit the journal.
    lock.acquire()  # noqa: F821
    libc, long = ctypes.CDLL(None), ctypes.c_long
    files = {name: os.open(name, os.O_RDWR) for name in OLD}
    os.fsync(write("synced", b"new"))
    os.pwrite(files["dsynced"], b"new", PAGE)
    write("dsynced", b"new", os.O_DSYNC)
    for name in ["stored", "msynced"]:
        memory = mmap.mmap(files[name], 0)
        memory[:3] = memory[PAGE : PAGE + 3] = b"new"
    memory.flush(PAGE, PAGE)
    os.write(files["ranged"], b"new")
    assert libc.sync_file_range(files["ranged"], long(0), long(0), 7) == 0
    os.sendfile(files["sent"], os.open("synced", os.O_RDONLY), 0, 3)
    write("emptied", b"new", os.O_TRUNC)
    os.truncate("truncated", 1)
    assert libc.fallocate(files["punched"], 3, long(0), long(PAGE)) == 0
    os.mkdir("folder")
    write("folder/file", b"new")
    os.link("synced", "linked")
    os.symlink("synced", "symlinked")
    os.mkfifo("pipe")
    os.unlink("removed")
    os.unlink("pointer")
    os.rmdir("empty")
    write("temporary", b"new")
    os.rename("temporary", "replaced")


def state(name):
    if name not in OLD and name != "synced":
        return os.readlink(name) if os.path.islink(name) else "there"
    with open(name) as file:
        return ",".join(file.read().split())


if os.path.exists("stored"):
    print(
        "left:",
        *(f"{name}={state(name)}" for name in sorted(os.listdir()) if name != "log"),
        flush=True,
    )
else:
    for name in OLD:
        os.close(write(name, b"old".ljust(PAGE) * 2))
    os.symlink("stored", "pointer")
    os.mkdir("empty")
    threading.Thread(target=change).start()
