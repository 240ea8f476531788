"""Counters over HTTP. An increment reads a file and writes it, without a lock."""

import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        _, key, *amounts = self.path.split("/")
        file = os.open(key, os.O_RDWR | os.O_CREAT)
        count = int(os.read(file, 20) or 0)
        for amount in amounts:
            count += int(amount)
            os.pwrite(file, b"%20d" % count, 0)
        os.fsync(file)
        os.close(file)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 20\r\n\r\n%20d" % count)

    do_PUT = do_GET


ThreadingHTTPServer(("", 8080), Handler).serve_forever()
