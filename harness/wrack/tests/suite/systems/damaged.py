"""A store. After its first restart, some reads get the answers that its argument names."""

import contextlib
import json
import os
import socket
import sys
from pathlib import Path

with open("starts", "a") as starts:
    STARTS = starts.tell()
    starts.write("x")
ODD = sys.argv[1].split(",") if STARTS == 1 else []
BODIES = {
    "empty": "",
    "cut": '{"value": 1',
    "zeros": "\0\0\0",
    "secret": "{rosebud-7f3a\x07",
    "page": "<html><body>Back soon</body></html>",
    "status": '{"state": "syncing"}',
}
CHANGES = {
    "add": lambda old, one: [*(old or []), one],
    "increment": lambda old, one: (old or 0) + one,
}


def respond(client, status, body, length=0):
    head = f"HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {length or len(body)}"
    client.sendall(f"{head}\r\n\r\n{body}".encode())


def respond_oddly(client, kind):
    if kind == "error":
        respond(client, 500, BODIES["zeros"])
    elif kind == "broken-off":
        respond(client, 200, BODIES["cut"], 99)
    elif kind == "exit":
        client.sendall(f"HTTP/1.0 200 X\r\n\r\n{BODIES['cut']}".encode())
        os._exit(1)
    else:
        respond(client, 200, BODIES[kind])


def serve(client):
    _, function, key, value = (client.recv(4096).decode().split(" ")[1] + "//").split("/")[:4]
    file = Path(f"value-{key}")
    if function == "role":
        respond(client, 200, json.dumps({"leads": True, "term": 1 if STARTS else 4}))
    elif function in CHANGES:
        old = json.loads(file.read_text()) if file.exists() else None
        # A crash must not damage a value: the tests count the odd answers.
        Path("new").write_text(json.dumps(CHANGES[function](old, int(value))))
        Path("new").replace(file)
        respond(client, 200, "")
    elif not file.exists():
        respond(client, 200 if function == "read-or-blank" else 404, "")
    elif ODD:
        respond_oddly(client, ODD.pop(0))
    else:
        respond(client, 200, f'{{"value": {file.read_text()}}}')


with socket.create_server(("", 8080)) as server:
    while True:
        with server.accept()[0] as connection, contextlib.suppress(IndexError, OSError):
            serve(connection)
