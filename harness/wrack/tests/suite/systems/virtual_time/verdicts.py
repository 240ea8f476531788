"""Sets in a file, over HTTP. The argument is a peculiarity, or `client` for a client program."""

import _thread
import itertools
import json
import os
import socket
import sys
import time

MODE = sys.argv[1]
PAGE = int(sys.argv[2]) if MODE == "pages" else None
SAYINGS = ["ausgelastet", "请稍后再试", {"retry_after": 3}, {"all": [], "message": "slow down"}]


def read(key, query):
    number = next(reads)
    if MODE in ("hangs", "dawdles") and number == 20:
        time.sleep(100_000 if MODE == "hangs" else 40)
    if MODE == "rations" and time.time() > started + 1 and number % 10:
        return "not now"
    if MODE == "sheds" and number % 5 == 0:
        return SAYINGS[number % 4]
    elements = sorted(sets.get(key, ()), key=lambda element: element * 37 % 101)
    if not PAGE:
        return {"all": elements}
    start = int(query.partition("from=")[2] or 0)
    end = start + PAGE if start + PAGE < len(elements) else None
    return {"all": elements[start:end], "cursor": end, "link": end and f"?from={end}"}


def answer(target):
    path, _, query = target.partition("?")
    _, key, *elements = path.split("/")
    is_leased = MODE == "lease" and elements and time.time() < started + 45
    is_out = is_leased or (MODE == "shard" and key == "k0") or (MODE == "frozen" and elements)
    if (has_restarted and is_out) or (MODE == "broken" and elements):
        return 500, "out of order"
    if has_restarted and MODE == "overloaded":
        with worker:
            time.sleep(0.2)
    for element in elements:
        os.write(log, f"{key} {element}\n".encode())
        if MODE == "temporary":
            os.fsync(log)
        sets.setdefault(key, set()).add(int(element))
    return 200, None if elements else read(key, query)


def serve(connection):
    with connection:
        while request := connection.recv(65536):
            status, body = answer(request.split()[1].decode())
            text = json.dumps(body).encode()
            connection.sendall(
                b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text)
            )


def synchronise():
    with socket.create_connection(("10.77.0.1", 8080)) as connection:
        for key, elements in list(sets.items()):
            for path in ([key, *elements], [key]):
                connection.sendall(f"GET /{'/'.join(map(str, path))} -".encode())
                body = json.loads(connection.recv(65536).partition(b"\r\n\r\n")[2])
            if sys.argv[2] != "deaf":
                elements.update(body["all"])


def keep_synchronising():
    while True:
        time.sleep(20)
        synchronise()


sets, reads, started = {"k0": set(), "k1": set()}, itertools.count(1), time.time()
worker = _thread.allocate_lock()
if MODE == "client":
    _thread.start_new_thread(keep_synchronising, ())
    for operation in map(json.loads, sys.stdin):
        own = sets.setdefault(operation["key"], set())
        if operation["function"] == "add":
            own.add(operation["value"])
        print(
            json.dumps({"ok": sorted(own) if operation["function"] == "read" else None}), flush=True
        )
    sys.exit()
if MODE == "temporary":
    os.chdir("/tmp")
has_restarted = os.path.exists("log")
log = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
if has_restarted and MODE == "stumbles" and not os.path.exists("repaired"):
    os.mkdir("repaired")
    raise KeyError("half an entry")
if has_restarted and MODE == "impatient" and started < os.stat("log").st_mtime + 25:
    sys.exit("the lease has not expired")
if has_restarted and MODE == "replays":
    time.sleep(45)
with open("log") as lines:
    for key, element in map(str.split, lines):
        sets.setdefault(key, set()).add(int(element))
if MODE == "recycles":
    _thread.start_new_thread(lambda: time.sleep(3) or os._exit(0), ())
server = socket.create_server(("", 8080))
while True:
    _thread.start_new_thread(serve, (server.accept()[0],))
