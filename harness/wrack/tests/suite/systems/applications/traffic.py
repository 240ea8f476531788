"""A store in memory, its worker and its tests.

usage: traffic.py serve | traffic.py work | traffic.py pool | traffic.py TEST [JUNIT [VERB]]

After a restart, the store fails one request in FAILS_EVERY. It fails all requests once
it has run for EXPIRES seconds. STALE is the number of requests that fail after a restart, like
those that use up the broken connections of a pool. With CACHES, requests fail after a restart until
none has arrived for that many seconds. With STARTS, they fail for that many seconds.
"""

import _socket
import os
import sys
import time

role = sys.argv[1]

# The tests start thousands of times, and these imports would take most of their time.
if role in ("serve", "work", "pool", "follow"):
    import contextlib
    import itertools
    import random
    import select
    import socket


def ask(request):
    link = _socket.socket()
    try:
        link.settimeout(1)
        link.connect((os.environ.get("STORE", "localhost"), 8000))
        link.sendall(request.encode())
        return int(link.recv(99).split()[1])
    finally:
        link.close()


def report_one(has_passed):
    failure = "" if has_passed else "<failure/>"
    with open(sys.argv[2], "w") as report:
        report.write(f'<testsuite><testcase name="{role}">{failure}</testcase></testsuite>')


if role == "serve":
    has_restarted = os.path.exists("started")
    fails_every = int(os.environ.get("FAILS_EVERY", "0")) * has_restarted
    open("started", "w").close()
    started = asked = time.time()
    server, keys = socket.create_server(("", 8000)), set()
    served = 0
    is_cached = has_restarted
    held = []
    for count in range(1, 10**6):
        connection = server.accept()[0]
        verb, _, key = connection.recv(99).decode().partition(" ")
        if verb == "WAIT":
            waiting = connection
        if verb == "HOLD":
            held.append(connection)
        if verb in ("", "WAIT", "HOLD"):
            continue
        is_duplicate = verb == "CREATE" and key in keys
        keys.update([key] * (verb in ("PUT", "CREATE")))
        status = 409 if is_duplicate else 200 if key in keys else 404
        if verb == "JOB":
            print("ERROR no such order", key, flush=True)
            status = 200 if "waiting" in globals() and waiting.send(b"!") else 409
        if has_restarted and "NAGS" in os.environ:
            print(os.environ["NAGS"], flush=True)
        has_expired = time.time() > started + float(os.environ.get("EXPIRES", "inf"))
        served += 1
        is_stale = has_restarted and served <= int(os.environ.get("STALE", "0"))
        is_stale |= has_restarted and time.time() < started + float(os.environ.get("STARTS", "0"))
        is_cached = is_cached and time.time() < asked + float(os.environ.get("CACHES", "0"))
        asked = time.time()
        if has_expired or is_stale or is_cached or (fails_every and count % fails_every == 0):
            status = 503
            print(os.environ.get("LOGS", ""), flush=True)
            if time.time() < started + float(os.environ.get("WARMS_UP", "0")):
                print("ERROR the store is starting up\n" * 50, flush=True)
        with connection:
            connection.sendall(b"HTTP/1.0 %d -\r\n\r\n" % status)

key = os.urandom(4).hex() + "0"
if role == "work":
    link = socket.create_connection(("web", 8000))
    link.sendall(b"WAIT")
    with contextlib.suppress(OSError):
        while link.recv(9):
            link.sendall(b"done")
    print("ERROR lost the store", flush=True)
    time.sleep(10**6)
elif role == "pool":
    # Each request uses one connection to the store, and fails if that connection is broken.
    def connect():
        link = socket.create_connection(("web", 8000))
        link.sendall(b"HOLD")
        return link

    pool = [connect() for _ in range(int(os.environ["POOL"]))]
    errors = [0] * len(pool)
    picker = random.Random(0)
    turns = itertools.cycle(range(len(pool)))
    server = socket.create_server(("", 8000))
    for _ in range(10**6):
        with server.accept()[0] as connection:
            if not connection.recv(99):
                continue
            index = next(turns) if "IN_TURN" in os.environ else picker.randrange(len(pool))
            is_broken = bool(select.select([pool[index]], [], [], 0)[0])
            if is_broken and "ERRORS" in os.environ:
                with contextlib.suppress(OSError):
                    pool[index].sendall(b"?")
            errors[index] += is_broken
            is_evicted = is_broken and errors[index] >= int(os.environ.get("ERRORS", "1"))
            if is_evicted and "KEEPS_BROKEN" not in os.environ:
                with contextlib.suppress(OSError):
                    pool[index] = connect()
            connection.sendall(b"HTTP/1.0 %d -\r\n\r\n" % (503 if is_broken else 200))
elif role == "follow":
    link = socket.create_connection(("web", 8000))
    link.sendall(b"WAIT")
    assert link.recv(9), "the store has gone"
elif role == "list":
    assert not any(name.endswith("results") for name in os.listdir())
    assert ask(f"PUT {key}") == 200
elif role == "job":
    assert ask(f"JOB {key}") == 200
    time.sleep(0.02)
elif role == "write":
    assert ask(f"PUT {key}") == 200
elif role == "reread":
    assert ask(f"PUT {key}") == 200
    time.sleep(1)
    assert ask(f"GET {key}") == 200, "the value is gone"
elif role == "retry":
    # It retries through an outage, and reports itself as the only test.
    status = ask(f"PUT {key}")
    time.sleep(0.6)
    for _ in range(50):
        try:
            status = ask(f"GET {key}")
            break
        except OSError:
            time.sleep(0.05)
    report_one(status == 200)
elif role == "resend":
    # It retries each request whose response was lost. The last argument is their verb.
    statuses = []
    for number in range(10):
        for _ in range(50):
            try:
                statuses.append(ask(f"{sys.argv[3]} {key}{number}"))
                break
            except OSError:
                pass
    report_one(statuses == [200] * 10)
elif role == "prompt":
    began = time.time()
    report_one(ask(f"PUT {key}") == 200 and time.time() < began + 0.2)
elif role == "unreported":
    # Like a suite of several tests, it carries on after a failure.
    failures = 0
    for pause, verb in [(0, "PUT"), (0.8, "GET"), (0.5, "GET")]:
        time.sleep(pause)
        try:
            failures += ask(f"{verb} {key}") != 200
        except OSError:
            failures += 1
    sys.exit(failures)
elif role == "flaky":
    # It counts its runs in the store's folder, and passes only in the smoke test.
    with open(os.environ["RUNS"], "a") as runs:
        assert ask(f"PUT {key}") == 200 and runs.write("x") and runs.tell() <= 2
elif role == "skip":
    if ask("PUT probe") == 200:
        assert ask(f"PUT {key}") == 200
elif role == "report":
    os.makedirs(f"{sys.argv[2]}/module")
    failure = "" if ask(f"PUT {key}") == 200 else "<failure/>"
    for path, name, body in [
        ("TEST-a.xml", "adds", ""),
        ("module/TEST-b.xml", "pays", failure),
        ("module/TEST-c.xml", "ships", "<skipped/>"),
    ]:
        with open(f"{sys.argv[2]}/{path}", "w") as report:
            report.write(
                f'<testsuite><testcase classname="Shop" name="{name}">{body}</testcase></testsuite>'
            )
elif role == "hog":
    # Each run starts the virtual clock anew, so only a later run finds a mark from its future.
    while any(name.isdigit() and int(name) > time.time_ns() for name in os.listdir()):
        # Computing takes no virtual time, so no machine reaches the mark within the budget.
        sum(range(10**6))
    open(str(time.time_ns()), "w").close()
    # With this many requests, three passes are enough.
    assert all(ask(f"PUT {key}") == 200 for _ in range(11))
elif role == "pair":
    # The last argument is the verb of the second test's request.
    def writes():
        time.sleep(0.6)
        assert ask(f"PUT {key}") == 200

    def follows():
        time.sleep(1)
        assert ask(f"{sys.argv[3]} {key}") == 200, "the value is gone"

    cases = ""
    for test in [writes, follows]:
        began, failure = time.time(), ""
        try:
            test()
        except (OSError, AssertionError) as error:
            failure = f'<failure message="{error}"/>'
        time.sleep(0.05)  # The teardown.
        seconds = time.time() - began
        cases += f'<testcase name="{test.__name__}" time="{seconds:.3f}">{failure}</testcase>'
    with open(sys.argv[2], "w") as report:
        report.write(f"<testsuite>{cases}</testsuite>")
