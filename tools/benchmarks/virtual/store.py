"""A store of registers over HTTP, with a thread for each connection. It syncs each write."""

import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

log = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
lines = [line.split(" ") for line in Path("log").read_text().splitlines()]
values = {words[0]: words[1] for words in lines if words[2:]}
os.fsync(log)
lock = threading.Lock()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        _, key, *written = self.path.split("/")
        with lock:
            for value in written:
                os.write(log, f"\n{key} {value} ;".encode())
                os.fsync(log)
                values[key] = value
            body = values.get(key, "null").encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
