"""Prints what a program can learn about the user who runs it, and its random bytes."""

import os
import resource
import signal
import socket
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))


def show(name, value):
    # The log would get the paths of the user back.
    print(name, repr(value).replace("/", "|"), flush=True)


def listing_survives_removals():
    os.mkdir("many")
    for number in range(300):
        open(f"many/{number:0200}", "w").close()
    with os.scandir("many") as entries:
        for entry in entries:
            assert entry.inode() == os.stat(entry.path).st_ino
            os.unlink(entry.path)
    os.rmdir("many")


def random_bytes():
    device, (output, pipe) = os.open("/dev/../dev/urandom", os.O_RDONLY), os.pipe()
    parts = [bytearray(8)]
    os.readv(os.dup(device), parts)
    try:
        os.sendfile(pipe, device, None, 8)
    except OSError:
        os.write(pipe, os.read(device, 8))
    drawn = [
        os.urandom(8),
        os.pread(device, 8, 0),
        os.pread(device, 8, 0),
        bytes(parts[0]),
        os.read(output, 8),
    ]
    assert len(set(drawn)) == len(drawn)
    return drawn


listing_survives_removals()
status = os.stat(__file__)
show("paths", (sys.argv, sys.path, os.getcwd(), os.path.realpath(__file__), id(os), id(object())))
show("variables", list(os.environ.items()))
show("user", (os.getuid(), os.getgid(), os.getgroups(), os.umask(0o22), socket.gethostname()))
show(
    "limits",
    [resource.getrlimit(which) for which in (resource.RLIMIT_NOFILE, resource.RLIMIT_STACK)],
)
show("signals", signal.getsignal(signal.SIGHUP))
show("file", (status.st_ino, status.st_uid, status.st_gid))
show("listing", os.listdir(HERE + "/../lib"))
show("tool", subprocess.check_output(["sh", "-c", "own-tool -c 'command -v own-tool'"]))
show("random", random_bytes())
print("the member is", __file__, flush=True)
