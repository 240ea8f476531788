"""A store of registers that syncs each write to a log. The argument selects how it ends.

usage: members.py checks|trusts|hasty|locks|watches
"""

import os
import socket
import sys
import threading
import time
import zlib
from pathlib import Path

MODE = sys.argv[1]


def abort(why):
    print(why, *(f"frame {number}" for number in range(20)), sep="\n", flush=True)
    os.abort()


def line(key, value):
    return b"%s %s %d\n" % (key, value, zlib.crc32(key + value))


def watch():
    while (database := socket.socket()).connect_ex(("db", 8080)):
        time.sleep(0.1)
    database.recv(1)
    print("the database has gone", flush=True)
    os._exit(3)


def store(key, value):
    os.write(log, line(key, value))
    try:
        os.fsync(log)
    except OSError:
        Path("failed").touch()
        abort("fatal: a sync has failed")
    values[key] = value


def serve(connection):
    with connection, connection.makefile("rb") as requests:
        for request in requests:
            if request.startswith((b"GET", b"PUT")):
                _, key, *written = request.split()[1].split(b"/")
                with lock:
                    for value in written:
                        store(key, value)
                    body = values.get(key, b"null")
                head = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body)
                connection.sendall(head + body)


print("starts with", sorted(os.listdir()), flush=True)
if Path("failed").exists() or (MODE == "locks" and Path("log").exists()):
    abort("fatal: an earlier process has left a file")
log, lock, values = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY), threading.Lock(), {}
for entry in Path("log").read_bytes().splitlines(keepends=True):
    key, value, *_ = [*entry.split(), b"", b""]
    if entry == line(key, value):
        values[key] = value
    elif MODE == "checks":
        abort("fatal: the log is corrupt")
if MODE == "watches":
    threading.Thread(target=watch, daemon=True).start()
if MODE == "hasty" and not values:
    threading.Timer(0.7, os._exit, [0]).start()
listener = socket.create_server(("", 8080))
while True:
    threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()
