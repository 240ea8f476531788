"""A service for each workload.

`broken` forgets each other change after the rehearsal, and `stale` reads a second late.

usage: service.py ADDRESS correct|broken|stale [CERTIFICATE]
"""

import itertools
import json
import ssl
import sys
import threading
import time
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ADDRESS, MODE = sys.argv[1:3]
lock, changes = threading.Lock(), itertools.count(1)
# All changes of each key, with their times.
logs, taken, sessions = defaultdict(list), defaultdict(int), set()


def change(key, value):
    count = next(changes)
    if MODE != "broken" or count < 10 or count % 2:
        logs[key].append((time.monotonic(), value))


def transact(micros):
    for micro in micros:
        kind, key, value = micro
        if kind == "r":
            micro[2] = logs[key][-1][1] if logs[key] else None
        else:
            change(key, value)
    return micros


def answer(verb, key, query, body, headers):
    until = time.monotonic() - (MODE == "stale")
    values = [value for at, value in logs[key] if at <= until]
    if verb == "login":
        sessions.add(session := f"CANARY-session-{len(sessions)}")
        return (200, {"session": session}) if body["password"] == "CANARY-word" else (401, {})
    if verb == "private" and headers["Session"] not in sessions:
        return 401, {}
    if body is not None and verb != "txn":
        if headers["If-Match"] not in (None, str(len(logs[key]))):
            return 412, {}
        change(key, body["value"])
        return 200, {}
    if verb in ("last", "private"):
        return (200, {"value": values[-1], "tag": len(values)}) if values else (404, {})
    if verb == "next":
        if taken[key] == len(values):
            return 404, {}
        taken[key] += 1
        return 200, {"value": values[taken[key] - 1]}
    if verb == "id":
        change(key, 0)
        return 200, {"value": len(logs[key])}
    return 200, {
        "all": lambda: {"items": [{"value": value} for value in values]},
        "sum": lambda: {"value": sum(values)},
        "page": lambda: {"value": values[int(query) :][:10]},
        "txn": lambda: {"value": transact(body["value"])},
    }[verb]()


class Handler(BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def respond(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "null")
        path, _, query = self.path.partition("?")
        with lock:
            status, value = answer(*path.split("/")[1:], query, body, self.headers)
        text = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = respond

    def log_message(self, *_):
        print(MODE, self.requestline, self.headers["Session"], flush=True)


server = ThreadingHTTPServer((ADDRESS, 8080), Handler)
for certificate in sys.argv[3:]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
