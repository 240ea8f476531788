"""Forwards requests to the store on the host `db`. The argument selects a behaviour."""

import socket
import sys
import time
from socketserver import StreamRequestHandler, ThreadingTCPServer

MODE = sys.argv[1]
last_success = time.monotonic()


def connect():
    return socket.create_connection(("db", 8080), timeout=0.5)


pool = [connect() for _ in range(8)] if MODE == "fixed-pool" else []


def forward(request):
    global last_success
    if MODE == "gives-up" and time.monotonic() > last_success + 30:
        raise OSError("the store is gone")
    connection = pool.pop() if pool else connect()
    connection.sendall(request + b"\r\n")
    with connection.makefile("rb") as response:
        head = [response.readline() for _ in range(3)]
        length = int(head[1].removeprefix(b"Content-Length:"))
        body = response.read(length)
    if len(body) < length:
        raise OSError("the response is incomplete")
    if MODE != "no-pool":
        pool.append(connection)
    last_success = time.monotonic()
    return b"".join(head) + body


class Handler(StreamRequestHandler):
    def handle(self):
        while request := self.rfile.readline():
            while self.rfile.readline().strip():
                pass
            try:
                response = forward(request)
            except (OSError, ValueError) as error:
                print(error, flush=True)
                response = b"HTTP/1.1 500 Error\r\nContent-Length: 0\r\n\r\n"
            self.wfile.write(response)


ThreadingTCPServer.allow_reuse_address = True
ThreadingTCPServer.request_queue_size = 64
ThreadingTCPServer(("", 8080), Handler).serve_forever()
