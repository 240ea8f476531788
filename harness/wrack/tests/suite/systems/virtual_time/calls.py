"""Prints what system calls do. The output must be the same in real and in virtual time."""

import ctypes
import errno
import fcntl
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)
SHORT = 0.05


def show(name, call):
    try:
        result = call()
    except OSError as error:
        result = errno.errorcode.get(error.errno, "timeout")
    print(name, result, flush=True)


def waits(name, call):
    began = time.monotonic()
    show(name, lambda: (call(), time.monotonic() - began >= 0.9 * SHORT))


def later(call):
    threading.Timer(SHORT, call).start()


def connected(host="127.0.0.1"):
    with socket.create_server((host, 0)) as listener:
        client = socket.create_connection(listener.getsockname())
        server, peer = listener.accept()
    assert peer == client.getsockname() == server.getpeername()
    return client, server


def setting(first, every=0.0):
    return struct.pack("4q", 0, int(every * 1e9), 0, int(first * 1e9))


def clocks():
    waits("sleep", lambda: time.sleep(SHORT))
    waits("lock", lambda: threading.Event().wait(SHORT))
    event = threading.Event()
    waits("wake", lambda: (later(event.set), event.wait(9)))
    show("clocks agree", lambda: abs(libc.time(0) - time.time()) < 2)
    show(
        "spin",
        lambda: next(
            True
            for end in [time.monotonic() + 0.001]
            for _ in iter(int, 1)
            if time.monotonic() > end
        ),
    )


def timers():
    heard = []
    signal.signal(signal.SIGALRM, lambda *_: heard.append(1))
    waits("itimer", lambda: (signal.setitimer(signal.ITIMER_REAL, SHORT), signal.pause(), heard))
    show("alarm", lambda: (signal.alarm(9), signal.alarm(0)))
    timer = ctypes.c_void_p()
    libc.timer_create(time.CLOCK_MONOTONIC, None, ctypes.byref(timer))
    waits(
        "timer",
        lambda: (
            libc.timer_settime(timer, 0, setting(SHORT), None),
            libc.usleep(900_000),
            ctypes.get_errno(),
        ),
    )
    file = libc.timerfd_create(time.CLOCK_MONOTONIC, 0)
    waits(
        "timerfd", lambda: (libc.timerfd_settime(file, 0, setting(SHORT), None), os.read(file, 8))
    )
    libc.timerfd_settime(file, 0, setting(0.001, 0.01), None)
    show("ticks add up", lambda: (time.sleep(SHORT), struct.unpack("q", os.read(file, 8))[0] >= 5))


def polls():
    read, write = os.pipe()
    poll, epoll = select.poll(), select.epoll()
    poll.register(read, select.POLLIN)
    epoll.register(read, select.EPOLLIN)
    calls = {
        "select": lambda seconds: select.select([read], [], [], seconds)[0],
        "poll": lambda seconds: poll.poll(1000 * seconds),
        "epoll": epoll.poll,
    }
    for name, call in calls.items():
        waits(name, lambda call=call: call(SHORT))
        waits(
            name,
            lambda call=call: (
                later(lambda: os.write(write, b"x")),
                len(call(9)),
                os.read(read, 9),
            ),
        )
    threading.Thread(target=lambda: (os.write(write, bytes(1_000_000)), os.close(write))).start()
    show("large pipe", lambda: len(os.fdopen(read, "rb").read()))


def tcp():
    client, server = connected()
    threading.Thread(
        target=lambda: (client.sendall(bytes(range(250)) * 40_000), client.shutdown(socket.SHUT_WR))
    ).start()
    show("order", lambda: server.makefile("rb").read() == bytes(range(250)) * 40_000)
    show(
        "half open",
        lambda: (
            server.send(b"ab"),
            later(lambda: server.send(b"cd")),
            client.recv(4, socket.MSG_WAITALL),
        ),
    )
    client, server = connected()
    client.settimeout(4 * SHORT)
    show("back-pressure", lambda: client.sendall(bytes(100_000_000)))
    server.close()
    time.sleep(SHORT)
    show("closed unread", lambda: client.send(b"x"))
    client, server = connected()
    server.close()
    show("closed", lambda: (client.recv(1), client.send(b"x"), time.sleep(SHORT)))
    show("closed", lambda: client.send(b"x"))
    client, server = connected()
    server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("2i", 1, 0))
    server.close()
    show("reset", lambda: client.recv(1))
    client, server = connected()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("2q", 0, 50_000))
    show("timeout", lambda: client.recv(1))
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    show(
        "options",
        lambda: (
            client.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY),
            socket.socket(fileno=client.detach()).family,
        ),
    )
    with socket.create_server(("", 0)) as listener:
        address = ("127.0.0.1", listener.getsockname()[1])
        show("in use", lambda: socket.socket().bind(address))
    show("refused", lambda: socket.socket().connect(address))
    show("refused", lambda: socket.create_connection(address, timeout=9))
    show("free again", lambda: socket.socket().bind(address))
    show("not connected", lambda: socket.socket().recv(1))
    show("name", lambda: socket.gethostbyname("localhost"))


def udp():
    one, other = (socket.socket(type=socket.SOCK_DGRAM) for _ in range(2))
    one.bind(("127.0.0.1", 0))
    for word in [b"first", b"", b"third"]:
        other.sendto(word, one.getsockname())
    show("sender", lambda: one.recvfrom(9, socket.MSG_PEEK)[1][1] == other.getsockname()[1])
    show("datagrams", lambda: (one.recv(9), one.recv(9), one.recvmsg(2)[:3]))
    show(
        "empty", lambda: (select.select([one], [], [], SHORT)[0], one.recv(9, socket.MSG_DONTWAIT))
    )
    other.connect(one.getsockname())
    one.close()
    show("refused", lambda: (other.send(b"x"), other.recv(9)))


def files():
    os.chdir(tempfile.mkdtemp(dir="/dev/shm"))
    with open("a", "w") as one, open("a") as other:
        before = os.stat("a").st_mtime
        time.sleep(SHORT)
        one.write("x")
        one.flush()
        os.fsync(one)
        show(
            "times",
            lambda: (before < os.stat("a").st_mtime, abs(os.stat("a").st_mtime - time.time()) < 9),
        )
        show("set time", lambda: (os.utime("a", (7, 1_000)), os.stat("a").st_mtime))
        show(
            "same file",
            lambda: (
                os.path.sameopenfile(one.fileno(), other.fileno()),
                os.path.samefile("a", "."),
            ),
        )
        fcntl.flock(one, fcntl.LOCK_EX)
        show("locked", lambda: fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB))
        waits(
            "flock",
            lambda: (
                later(lambda: fcntl.flock(one, fcntl.LOCK_UN)),
                fcntl.flock(other, fcntl.LOCK_EX),
            ),
        )
        fcntl.lockf(one, fcntl.LOCK_EX)
        if not (child := os.fork()):
            os._exit(fcntl.lockf(one, fcntl.LOCK_EX) or 5)
        waits(
            "lockf",
            lambda: (later(lambda: fcntl.lockf(one, fcntl.LOCK_UN)), os.waitpid(child, 0)[1]),
        )
    os.remove("a")
    os.rmdir(os.getcwd())
    show("random", lambda: os.urandom(16) != os.urandom(16))


def pipes():
    read, write = os.pipe()
    show("wrong end", lambda: os.write(read, b"x"))
    show("wrong end", lambda: os.read(write, 1))
    show("nothing", lambda: os.read(read, 0))
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.mkfifo("fifo")
        show("no reader", lambda: os.open("fifo", os.O_WRONLY | os.O_NONBLOCK))
        for own, other in [(os.O_RDONLY, os.O_WRONLY), (os.O_WRONLY, os.O_RDONLY | os.O_NONBLOCK)]:
            visitor = threading.Timer(SHORT, lambda other=other: os.close(os.open("fifo", other)))

            # The timer must start after the clock is read, or a busy machine shortens the wait.
            def meet(own=own, visitor=visitor):
                visitor.start()
                os.close(os.open("fifo", own))

            waits("visited", meet)
            visitor.join()
        for script in ["echo a >fifo & sleep .05; cat fifo", "cat fifo & sleep .05; echo b >fifo"]:
            show("shell", lambda script=script: subprocess.check_output(script, shell=True))
        signal.signal(signal.SIGALRM, lambda *_: os.read(-1, 1))
        signal.setitimer(signal.ITIMER_REAL, SHORT)
        show("interrupted", lambda: os.open("fifo", os.O_RDONLY))
        show("no reader", lambda: os.open("fifo", os.O_WRONLY | os.O_NONBLOCK))
        one, other = (os.open(name, os.O_RDWR | os.O_CREAT) for name in "ab")
        os.write(one, b"copied")
        show("copy", lambda: (os.copy_file_range(one, other, 9, 2), os.pread(other, 9, 0)))


def children():
    show(
        "output", lambda: subprocess.run("echo a | tr a b; exit 3", shell=True, capture_output=True)
    )
    for number in [signal.SIGTERM, signal.SIGKILL]:
        child = subprocess.Popen(["sleep", "9"])
        waits(
            "killed",
            lambda child=child, number=number: (
                later(lambda: child.send_signal(number)),
                child.wait(),
            ),
        )
    child = subprocess.Popen(["sleep", "0.2"])
    child.send_signal(signal.SIGSTOP)
    show(
        "stopped",
        lambda: (time.sleep(0.3), child.poll(), child.send_signal(signal.SIGCONT), child.wait()),
    )
    thread = "threading.Thread(target=os.execvp, args=('echo', ['echo', 'new']))"
    replace = f"import os, threading; {thread}.start()"
    show("exec of a thread", lambda: subprocess.check_output([sys.executable, "-c", replace]))


def signals():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])

    def send():
        os.kill(os.getpid(), signal.SIGUSR1)

    waits("none", lambda: signal.sigtimedwait([signal.SIGUSR1], SHORT))
    waits("sigwait", lambda: (later(send), signal.sigwait([signal.SIGUSR1])))
    file, epoll = (
        libc.signalfd(-1, struct.pack("16q", 1 << signal.SIGUSR1 - 1, *[0] * 15), 0),
        select.epoll(),
    )
    epoll.register(file, select.EPOLLIN)
    waits("signalfd", lambda: (later(send), len(epoll.poll(9)), os.read(file, 128)[0]))
    waits("signalfd", lambda: (later(send), os.read(file, 128)[0]))


globals()[sys.argv[1]]()
