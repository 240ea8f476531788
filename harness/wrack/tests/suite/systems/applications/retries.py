"""Posts a form for each order. Its retry has a `new-key` or a `new-body`, as the argument says."""

import sys
from contextlib import suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count

numbers = count()


def post(number, attempt):
    body = f"to=user{number}%40example.org"
    headers = {"Content-Type": "application/x-www-form-urlencoded"}
    if sys.argv[1] == "new-key":
        headers["Idempotency-Key"] = f"{attempt}-{number}"
    else:
        body += f"&attempt={attempt}"
    api = HTTPConnection("api.pay.example", timeout=0.1)
    api.request("POST", "/charges", body, headers)
    api.getresponse()


class Orders(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        number = next(numbers)
        for attempt in ("first", "second"):
            with suppress(OSError):
                post(number, attempt)
                break
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\n1")


HTTPServer(("", 8080), Orders).serve_forever()
