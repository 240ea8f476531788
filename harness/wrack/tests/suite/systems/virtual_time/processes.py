"""Prints what processes learn about each other. It must be the same in real and in virtual time."""

import ctypes
import errno
import mmap
import os
import resource
import signal
import struct
import subprocess
import sys
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)


def show(name, call):
    try:
        result = call()
    except OSError as error:
        result = errno.errorcode[error.errno]
    print(name, result, flush=True)


def until(holds):
    return any(holds() or time.sleep(0.005) for _ in range(4_000))


def text(path, **options):
    with open(os.open(path, os.O_RDONLY, **options)) as file:
        return file.read()


def fields(pid):
    return text(f"/proc/{pid}/stat").rsplit(") ", 1)[1].split()


def status(pid):
    return dict(line.split(":\t", 1) for line in text(f"/proc/{pid}/status").splitlines())


def proc():
    child = subprocess.Popen(["sleep", "60"], stdin=subprocess.PIPE)
    pid = child.pid
    show("sleeps", lambda: until(lambda: fields(pid)[0] == "S" and status(pid)["Name"] == "sleep"))
    show("runs", lambda: (fields("self")[0], status("thread-self")["State"]))
    show("parent", lambda: int(fields(pid)[1]) == int(status(pid)["PPid"]) == os.getpid())
    show("user", lambda: status(pid)["Uid"].split() == [str(os.getuid())] * 4)
    show("command", lambda: (text(f"/proc/{pid}/cmdline"), status(pid)["TracerPid"]))
    show("listed", lambda: str(pid) in os.listdir("/proc"))
    age = float(text("/proc/uptime").split()[0]) - int(fields(pid)[19]) / 100
    show("young", lambda: -0.02 < age < 30)
    pipe = f"pipe:[{os.fstat(child.stdin.fileno()).st_ino}]"
    show("descriptor", lambda: os.readlink(f"/proc/{pid}/fd/0") == pipe)
    folder, kept = os.open(f"/proc/{pid}", os.O_RDONLY), os.open(f"/proc/{pid}/stat", os.O_RDONLY)
    show("relative", lambda: text("./stat", dir_fd=folder).split()[1:3])
    show("name of the file", lambda: os.readlink(f"/proc/self/fd/{kept}") == f"/proc/{pid}/stat")
    child.send_signal(signal.SIGSTOP)
    show("stopped", lambda: until(lambda: fields(pid)[0] == "T"))
    child.kill()
    show("zombie", lambda: (until(lambda: fields(pid)[0] == "Z"), os.read(kept, 999).split()[2]))
    child.wait()
    for name in ["stat", "status", "cmdline", "cgroup", "mounts"]:
        show("dead", lambda name=name: text(f"/proc/{pid}/{name}"))
    show("read again", lambda: (os.lseek(kept, 0, os.SEEK_SET), os.read(kept, 999)))
    thread = threading.Thread(target=time.sleep, args=[60], daemon=True)
    thread.start()
    task = f"self/task/{thread.native_id}"
    show("threads", lambda: (status("self")["Threads"], until(lambda: fields(task)[0] == "S")))
    mounts = [line.split() for line in text("/proc/self/mountinfo").splitlines()]
    device, mount = os.stat("/proc").st_dev, [it for it in mounts if it[4] == "/proc"][-1]
    show("mount", lambda: mount[2] == f"{os.major(device)}:{os.minor(device)}")
    boot = "/proc/sys/kernel/random/boot_id"
    show("boot", lambda: text(boot) == text("/" + boot))


def address(memory, offset=0):
    return ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(memory)) + offset)


def mutex(memory, inherits):
    kind = ctypes.create_string_buffer(8)
    libc.pthread_mutexattr_init(kind)
    libc.pthread_mutexattr_setpshared(kind, 1)
    libc.pthread_mutexattr_setrobust(kind, 1)
    libc.pthread_mutexattr_setprotocol(kind, inherits)
    assert libc.pthread_mutex_init(address(memory), kind) == 0
    return address(memory)


def contend(inherits, end):
    """What a waiter gets when the owner of a mutex does `end`."""
    memory = mmap.mmap(-1, 4096)
    lock = mutex(memory, inherits)
    if not (owner := os.fork()):
        libc.pthread_mutex_lock(lock)
        # The highest bit of the word says that a thread waits.
        until(lambda: memory[3] & 0x80)
        end(lock)
        os._exit(0)
    until(lambda: memory[:4] != bytes(4))
    result = libc.pthread_mutex_timedlock(lock, struct.pack("2q", int(time.time()) + 20, 0))
    libc.pthread_mutex_consistent(lock)
    unlocked = libc.pthread_mutex_unlock(lock)
    os.kill(owner, signal.SIGKILL)
    os.waitpid(owner, 0)
    return errno.errorcode.get(result), unlocked


def futex(word, operation, value, second=0, other=None, third=0):
    result = libc.syscall(202, word, operation, value, ctypes.c_long(second), other, third)
    return errno.errorcode[ctypes.get_errno()] if result < 0 else result


def futexes():
    ends = {
        "unlock": libc.pthread_mutex_unlock,
        "exit": lambda _: None,
        "kill": lambda _: os.kill(os.getpid(), signal.SIGKILL),
        "exec": lambda _: os.execvp("sleep", ["sleep", "60"]),
    }
    for name, end in ends.items():
        show(name, lambda end=end: [contend(inherits, end) for inherits in [0, 1]])
    wake, requeue, wake_and_change, wait_for_bits, wake_bits = 1, 4, 5, 9, 10
    pages = [mmap.mmap(-1, 4096) for _ in range(2)]
    word, other = map(address, pages)
    for bits in [1, 1, 2]:
        threading.Thread(target=futex, args=[word, wait_for_bits, 0, 0, None, bits]).start()
    show("all wait", lambda: until(lambda: futex(word, requeue, 0, 9, word, 0) == 3))
    show("another page", lambda: futex(other, wake, 9))
    show("bits", lambda: futex(word, wake_bits, 9, 0, None, 2))
    show("changed", lambda: futex(word, requeue, 0, 9, other, 7))
    show("moved", lambda: (futex(word, requeue, 0, 9, other, 0), futex(word, wake, 9)))
    add_five_and_wake_if_zero = 1 << 28 | 5 << 12
    for _ in range(2):
        show("both", lambda: futex(word, wake_and_change, 1, 9, other, add_five_and_wake_if_zero))
    show("sum", lambda: pages[1][0])


def work(seconds):
    end = time.thread_time() + seconds
    while time.thread_time() < end:
        pass


def usage():
    before = time.process_time()
    time.sleep(0.3)
    show("a sleep takes none", lambda: time.process_time() - before < 0.1)
    own, thread = time.thread_time(), threading.Thread(target=work, args=[0.004])
    before = time.process_time()
    thread.start()
    thread.join()
    show("thread", lambda: time.process_time() - before - (time.thread_time() - own) >= 0.003)
    show("usage", lambda: abs(sum(resource.getrusage(0)[:2]) - time.process_time()) < 0.05)
    clock = time.pthread_getcpuclockid(threading.get_ident())
    show("by id", lambda: time.thread_time() <= time.clock_gettime(clock) <= time.thread_time())
    show("no clock", lambda: time.clock_gettime(99))
    if not (child := os.fork()):
        work(0.004)
        os._exit(0)
    show("child", lambda: sum(os.wait4(child, 0)[2][:2]) >= 0.003)
    show("children", lambda: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) >= 0.003)
    heard = []
    signal.signal(signal.SIGPROF, lambda *_: heard.append(1))
    signal.setitimer(signal.ITIMER_PROF, 0.002)
    show("timer", lambda: any(work(0.001) or heard for _ in range(1_000)))


globals()[sys.argv[1]]()
