"""A register over HTTP, a service beside it, and a test suite. `BUG` selects what is wrong.

usage: untested.py serve | untested.py subscribe | untested.py sleep | untested.py test [JUNIT]
"""

import itertools
import os
import socket
import sys
import time

ROLE = sys.argv[1]
BUG = os.environ.get("BUG", "")


def serve() -> None:
    has_restarted = os.path.exists("data")
    os.makedirs("data", exist_ok=True)
    server = socket.create_server(("", 8000))
    subscribers: list[socket.socket] = []
    for count in itertools.count():
        connection = server.accept()[0]
        verb, target, *_ = connection.recv(999).decode().split() or ["", ""]
        if verb == "SUBSCRIBE":
            subscribers.append(connection)
            continue
        for subscriber in subscribers:
            subscriber.sendall(b"!")
        key, _, value = target.partition("?")[0].lstrip("/").partition("/")
        path = f"data/{key}"
        status, body = 200, "{}"
        if verb == "PUT" and BUG == "errors" and count % 3 == 0:
            status = 500
        elif verb in ("PUT", "POST") and f"refuses {verb}" == BUG and has_restarted:
            status = 503
        elif verb == "POST" and BUG == "sold out" and has_restarted:
            status = 409
        elif verb == "PUT":
            with open(f"{path}.new", "w") as file:
                file.write(value)
            os.rename(f"{path}.new", path)
        elif verb == "GET" and os.path.exists(path):
            with open(path) as file:
                body = file.read()
        elif verb == "GET":
            status = 404
        with connection:
            if verb:
                head = f"HTTP/1.0 {status} -\r\nContent-Length: {len(body)}\r\n\r\n"
                connection.sendall((head + body).encode())


def passes() -> bool:
    """Retries until it gets an answer, and objects to an answer that took a retry."""
    for attempt in range(20):
        try:
            with socket.create_connection(("web", 8000), 0.3) as link:
                link.sendall(b"PUT /key/1 -")
                return b" 200 " in link.recv(99) and attempt == 0
        except OSError:
            time.sleep(0.05)
    return False


def test() -> None:
    results = [passes() for _ in range(12)]
    cases = [
        f'<testcase name="page{number}">{"" if has_passed else "<failure/>"}</testcase>'
        for number, has_passed in enumerate(results)
    ]
    if BUG == "skips":
        cases.append('<testcase name="refund"><skipped/></testcase>')
    cases.append('<testcase name="known"><skipped type="pytest.xfail"/></testcase>')
    for path in sys.argv[2:]:
        with open(path, "w") as report:
            report.write(f"<testsuite>{''.join(cases)}</testsuite>")
    sys.exit(not all(results))


if ROLE == "serve":
    serve()
elif ROLE == "test":
    test()
else:
    link = socket.create_connection(("web", 8000))
    link.sendall(b"SUBSCRIBE -" if ROLE == "subscribe" else b"GET /settings -")
    while link.recv(99):
        pass
    time.sleep(10**6)
