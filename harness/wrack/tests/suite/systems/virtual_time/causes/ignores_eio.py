"""A store with one file for each key. It ignores errors from fsync."""

import os
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

values = {key: Path(key).read_text().strip("\0 ") for key in os.listdir() if key[0] == "k"}
folder = os.open(".", os.O_RDONLY)


def sync(file):
    try:
        os.fsync(file)
    except OSError:
        return


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        _, key, *written = self.path.split("/")
        for value in written:
            file = os.open(key, os.O_CREAT | os.O_WRONLY)
            os.write(file, value.ljust(16).encode())
            sync(file)
            os.close(file)
            if key not in values:
                sync(folder)
            values[key] = value
        body = (values.get(key) or "null").encode()
        self.send_response_only(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET


HTTPServer(("", 8080), Handler).serve_forever()
