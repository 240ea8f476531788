"""A counter in `db`, behind a `web` that retries once and cannot start without `db`."""

import socket
import sys
from collections import Counter

totals = Counter()


def db(request):
    _, key, *amount = request.split()[1].split(b"/")
    totals[key] += sum(map(int, amount))
    body = b"%d" % totals[key]
    head = b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n" % len(body)
    return head + body


def forward(request):
    with socket.create_connection(("db", 8080), timeout=0.2) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


def web(request):
    try:
        return forward(request)
    except ConnectionResetError as error:
        print(error, flush=True)
        return forward(request)


handle = web if sys.argv[1] == "web" else db
handle(b"GET /k0 HTTP/1.1\r\n\r\n")
listener = socket.create_server(("", 8080))
while True:
    with listener.accept()[0] as client:
        try:
            if received := client.recv(4096):
                client.sendall(handle(received))
        except OSError as error:
            print(error, flush=True)
