# Holds all kinds of state. Each request changes that state, and its answer shows what it was.
import ctypes
import fcntl
import hashlib
import mmap
import os
import resource
import select
import signal
import socket
import tempfile
import threading
import time

libc = ctypes.CDLL(None)
libc.shmat.restype = ctypes.c_void_p
libc.shmctl(libc.shmget(0, 4096, 0o600), 0, None)
segment = libc.shmget(7 + os.getpid(), 4096, 0o1600)
system_v = ctypes.c_long.from_address(libc.shmat(segment, None, 0))
shared = mmap.mmap(-1, 8192)
shared[4096] = 1

os.makedirs("folder", exist_ok=True)
locked = os.open("folder/locked", os.O_CREAT | os.O_RDWR)
os.ftruncate(locked, 4096)
fcntl.flock(locked, fcntl.LOCK_EX)
fcntl.lockf(locked, fcntl.LOCK_EX, 5, 10)
mapped = mmap.mmap(locked, 4096)
deleted = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115
deleted.write(b"before")
with open("/tmp/first", "w") as file:
    file.write("1")
os.link("/tmp/first", "/tmp/second")

if (child := os.fork()) == 0:
    os.setsid()
    while True:
        shared[0] = (shared[0] + 1) % 200
        system_v.value += 1
        time.sleep(0.3)


def orphan(*steps):
    """Takes each step in a new child, of which only the last one stays. Returns its id."""
    answers, questions = os.pipe()
    if (first := os.fork()) == 0:
        for step in steps:
            step()
            if os.fork() != 0:
                os._exit(0)
        os.write(questions, b"%d" % os.getpid())
        time.sleep(1e6)
    os.waitpid(first, 0)
    return int(os.read(answers, 9))


def start_session_with_two_daemons():
    os.setsid()
    os.fork()


# Their sessions or process groups have lost their leaders.
# The last one is in the session of this process.
orphans = [orphan(os.setsid), orphan(os.setsid, os.setpgrp), orphan(os.setpgrp), orphan(os.getpid)]
orphan(start_session_with_two_daemons)

reader, writer = os.pipe()
os.write(writer, b"unread" * 20)
near, far = socket.socketpair()
far.send(b"0123456789" * 20)
far.shutdown(socket.SHUT_WR)
counter = os.eventfd(200, os.EFD_SEMAPHORE | os.EFD_NONBLOCK)
listener = socket.socket(socket.AF_UNIX)
listener.bind("/tmp/listener")
listener.listen()


def connected(server):
    client = socket.socket(socket.AF_UNIX)
    client.connect(server.getsockname())
    return client, server.accept()[0]


connections = [connected(listener)]
for address in ("\0abstract", "folder/removed"):
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(address)
        server.listen()
        connections.append(connected(server))
os.remove("folder/removed")
for client, accepted in connections:
    client.send(b"unread")
    accepted.send(b"answer")
abandoned = connected(listener)[1]

datagrams = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
datagrams.bind(("127.0.0.1", 53))
datagrams.sendto(b"first", ("127.0.0.1", 53))

# One edge has been reported, and two events wait in an order that is not that of their numbers.
poller = select.epoll()
poller.register(writer, select.EPOLLOUT | select.EPOLLET)
poller.poll(0)
poller.register(counter, select.EPOLLIN | select.EPOLLET)
poller.register(reader, select.EPOLLIN | select.EPOLLONESHOT)

signals = []
signal.signal(signal.SIGUSR1, lambda *_: signals.append(1))
os.umask(0o027)
resource.setrlimit(resource.RLIMIT_NOFILE, (500, 600))
count = 0

os.mkfifo("/tmp/pipe")
opener = threading.Thread(target=os.open, args=["/tmp/pipe", os.O_RDONLY])
opener.start()


def state():
    global count
    count += 1
    if count == 30:
        os.open("/tmp/pipe", os.O_WRONLY)
        opener.join()
        os.remove("/tmp/pipe")
    events = poller.poll(0)
    os.kill(os.getpid(), signal.SIGUSR1)
    os.write(writer, b"x")
    deleted.write(b"more")
    mapped[count % 4096] = 1
    for end in connected(listener):
        end.close()
    datagrams.sendto(b"%d" % count, ("127.0.0.1", 53))
    with open("/tmp/first", "r+") as file:
        file.write(str(count))
    with open("/tmp/second") as file, open("/proc/locks") as locks:
        texts = file.read(), sorted(line.split()[1:5] + line.split()[6:] for line in locks)
    os.rename("/tmp/second", "/tmp/third")
    os.link("/tmp/third", "/tmp/second")
    os.remove("/tmp/third")
    os.mkdir(f"/var/tmp/wrack-{time.time_ns()}")
    seen_there = sum(name.startswith("wrack-1") for name in os.listdir("/var/tmp"))
    if (other := os.fork()) == 0:
        os._exit(0)
    for client, accepted in connections:
        client.send(accepted.recv(1))
        accepted.send(client.recv(1))
    ends = [abandoned, *(end for connection in connections for end in connection)]
    seen = [
        [(end.getsockname(), end.getpeername(), end.recv(9, socket.MSG_PEEK)) for end in ends],
        [(os.getsid(orphan), os.getpgid(orphan)) for orphan in orphans],
        (events, texts, seen_there, len(signals)),
        (os.read(reader, 1), near.recv(1), datagrams.recv(9)),
        (count < 200 and os.eventfd_read(counter), os.pread(deleted.fileno(), 999, 0)),
        (shared[0], shared[4096], system_v.value, segment, os.pread(locked, 4096, 0)),
        (os.waitpid(other, 0), os.getsid(child), os.getppid(), os.umask(0o027)),
        (resource.getrlimit(resource.RLIMIT_NOFILE), os.stat("/tmp/first"), os.fstat(reader)[1]),
    ]
    return hashlib.md5(repr(seen).encode()).hexdigest()
