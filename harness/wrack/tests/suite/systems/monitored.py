"""A service with sets and queues. The argument selects what it does beside them.

usage: monitored.py plain|late|never|drops|raises|fails|asserts|charges|provider|script
"""

import json
import os
import socket
import sys
import threading
import time
import traceback

MODE = sys.argv[1]
DELAY = {"late": 4, "never": 1e9}.get(MODE, 0)
items, lock = [], threading.Lock()


def write(file, kind, message, condition, must_hit=True, hit=True, **details):
    entry = dict(assert_type=kind, message=message, condition=condition, must_hit=must_hit, hit=hit)
    entry.update(details=details, location={"file": "shop.py", "begin_line": 12})
    print(json.dumps({"antithesis_assert": entry}), file=file, flush=True)


def output():
    """Each call is like another process that uses an SDK."""
    file = open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "w")  # noqa: SIM115
    file.truncate(0)
    return file


def charge(order):
    with socket.create_connection(("provider", 8080)) as provider:
        body = b'{"order": %d, "amount": 7}' % order
        provider.sendall(b"POST /charges HTTP/1.1\r\nContent-Length: %d\r\n\r\n" % len(body))
        provider.sendall(body)
        provider.recv(1000)


def add(path, value):
    number = len(items)
    if (MODE == "raises" and number % 10 == 9) or (MODE == "fails" and number > 8):
        items.append((None, None, 0))
        raise KeyError(f"customer {number}")
    if MODE == "drops":
        value = value["item"]
        if number == 9:
            print("KeyError: 'no stock'", flush=True)
            path = None
    if MODE == "asserts" and number == 10:
        write(output(), "sometimes", "a set grows", True)
        time.sleep(0.1)
        write(output(), "sometimes", "a set is huge", False)
        time.sleep(0.1)
        write(output(), "always", "a set is small", "FAIL" not in os.environ, size=10)
    if MODE == "charges":
        for _ in range(2 if number == 7 else 1):
            charge(number)
    items.append((path, value, time.monotonic() + (DELAY if number % 10 == 9 else 0)))


def answer(method, path, body):
    due = [item for item in items if item[0] == path and item[2] <= time.monotonic()]
    if method == "POST":
        return add(path, json.loads(body))
    if method == "DELETE":
        return (due and items.remove(due[0])) or (due and due[0][1]) or None
    if path.startswith("/sum/"):
        return sum(answer(method, path[4:], body))
    if path == "/waiting":
        return sum(at > time.monotonic() for *_, at in items)
    if path == "/twice":
        orders = [value["order"] for _, value, _ in items if MODE == "provider"]
        return sorted({order for order in orders if orders.count(order) > 1})
    return [value for _, value, _ in due]


def serve(connection):
    with connection, connection.makefile("rb") as lines:
        for first in lines:
            fields = dict(line.lower().split(b": ") for line in iter(lines.readline, b"\r\n"))
            body = lines.read(int(fields.get(b"content-length", 0)))
            with lock:
                try:
                    status, value = 200, answer(*first.decode().split()[:2], body)
                except KeyError:
                    traceback.print_exc()
                    status, value = 500, "<b>sorry</b>"
            body = json.dumps(value).encode()
            head = b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n" % (status, len(body))
            connection.sendall(head + body)


if MODE == "script":
    write(output(), "reachability", "the script is confused", False, must_hit=False)
    sys.exit()
listener = socket.create_server(("", 8080))
while True:
    threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()
