"""A server and its tests. usage: suite.py serve | suite.py test JUNIT_FILE

With the variable LOCK, the server does not recover from a crash.
With LEFTOVER, the tests do not recover from a failure.
"""

import _socket
import os
import sys

if sys.argv[1] == "serve":
    # The tests start thousands of times, and this import would take half of their time.
    import socket

    is_locked = "LOCK" in os.environ and os.path.exists("lock")
    open("lock", "w").close()
    server = socket.create_server(("", 8000))
    for visits in range(1, 10**6):
        with server.accept()[0] as connection:
            if is_locked:
                print("ERROR the lock is taken", flush=True)
            connection.sendall(b"locked" if is_locked else b"visit %d" % visits)

try:
    link = _socket.socket()
    link.settimeout(1)
    link.connect((os.environ["SERVER"], 8000))
    answer = link.recv(99).decode()
    link.close()
except OSError as error:
    answer = str(error)
has_passed = answer.startswith(os.environ.get("EXPECTED", "visit"))
if leftover := os.environ.get("LEFTOVER"):
    has_passed &= not os.path.exists(leftover)
    if not has_passed:
        open(leftover, "w").close()
failure = f'<failure message="the server said {answer}">at line 7 &lt;b&gt;</failure>'
case = f'<testcase classname="shop" name="visits">{"" if has_passed else failure}</testcase>'
for path in sys.argv[2:]:
    with open(path, "w") as report:
        report.write(f"<testsuite>{case}</testsuite>")
if not has_passed:
    sys.exit(f"AssertionError: {answer}")
