"""Functions behind HTTP, and calls to them. With http.server, each restart would cost much more.

`/FUNCTION/WORD/WORD` calls a function with these words, and the answer is its result as JSON.
"""

import json
import socket
from collections.abc import Callable
from contextlib import suppress
from io import BufferedIOBase
from threading import Thread, local
from typing import Any

PORT = 8080
TIMEOUT_S = 0.8
connections = local()


class Status(Exception):
    """An answer other than a result."""

    def __init__(self, code: int, text: str) -> None:
        self.code, self.text = code, text


def receive(stream: BufferedIOBase) -> tuple[str, str]:
    """The path or status of the next message, and its body."""
    first, length = stream.readline(), 0
    while (line := stream.readline()) != b"\r\n":
        if not line.endswith(b"\n"):
            raise ConnectionError("the connection has ended")
        if line.lower().startswith(b"content-length:"):
            length = int(line.partition(b":")[2])
    body = stream.read(length)
    if len(body) < length:
        raise ConnectionError("the body is incomplete")
    return first.split()[1].decode(), body.decode()


def serve(*functions: Callable[..., object]) -> None:
    by_name = {function.__name__: function for function in functions}

    def answer(path: str) -> tuple[int, str]:
        _, name, *words = path.split("/")
        try:
            return 200, json.dumps(by_name[name](*words))
        except Status as status:
            return status.code, status.text
        except OSError as error:
            return 502, str(error)

    def converse(peer: socket.socket) -> None:
        with suppress(OSError), peer, peer.makefile("rb") as stream:
            while True:
                code, body = answer(receive(stream)[0])
                head = f"HTTP/1.1 {code} \r\nContent-Length: {len(body)}\r\n\r\n"
                peer.sendall((head + body).encode())

    listener = socket.create_server(("", PORT), backlog=128)
    while True:
        with suppress(ConnectionError):
            Thread(target=converse, args=[listener.accept()[0]], daemon=True).start()


def call(host: str, *words: object) -> Any:
    """Sends a request once. A thread keeps its connection to a host until a call fails."""
    idle = vars(connections)
    peer = idle.pop(host, None) or socket.create_connection((host, PORT), TIMEOUT_S)
    try:
        path = "/".join(map(str, words))
        peer.sendall(f"POST /{path} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
        with peer.makefile("rb") as stream:
            code, body = receive(stream)
    except OSError:
        peer.close()
        raise
    idle[host] = peer
    if code != "200":
        raise Status(int(code), body)
    return json.loads(body)
