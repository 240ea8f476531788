"""A store with a bug that needs two rare steps in a row.

After a sync that has taken long, it answers without syncs for a moment. Only a power failure in
that moment loses a write.
"""

import os
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

log = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
lines = [line.split(" ") for line in Path("log").read_text().splitlines()]
values = {words[0]: words[1] for words in lines if words[2:]}
os.fsync(log)
lock = threading.Lock()
hasty_until = 0.0


def write(key: str, value: str) -> None:
    global hasty_until
    os.write(log, f"\n{key} {value} ;".encode())
    began = time.monotonic()
    if began > hasty_until:
        os.fsync(log)
    if time.monotonic() > began + 0.2:
        hasty_until = time.monotonic() + 0.1
        Path("warnings").write_text("a slow sync")
    values[key] = value


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        _, key, *written = self.path.split("/")
        with lock:
            for value in written:
                write(key, value)
            body = values.get(key, "null").encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
