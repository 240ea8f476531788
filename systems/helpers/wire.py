"""What the services beside this file share: an HTTP server, and clients that need no package."""

import json
import socket
import struct
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

Answer = tuple[int, object]


class Service(BaseHTTPRequestHandler):
    """Serves one connection. A subclass answers with a status and a value for JSON."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, path: list[str], body: bytes) -> Answer:
        raise NotImplementedError

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        try:
            status, value = self.answer(self.path.split("/")[1:], body)
        except OSError as error:
            print(self.command, self.path, "failed:", error, flush=True)
            status, value = 500, str(error)
        text = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_PUT = respond

    def log_message(self, format: str, *args: object) -> None:
        pass

    @classmethod
    def serve(cls, address: str) -> None:
        ThreadingHTTPServer.request_queue_size = 128
        ThreadingHTTPServer((address, 8080), cls).serve_forever()


class Database:
    """A connection that is opened when it is needed, and again after an error."""

    port: int

    def __init__(self, host: str, timeout: float) -> None:
        self.host, self.timeout, self.is_open = host, timeout, False

    def open(self) -> None:
        self.file = socket.create_connection((self.host, self.port), self.timeout).makefile("rwb")

    def exchange(self, words: list[str]) -> list[str]:
        raise NotImplementedError

    def __call__(self, *words: object) -> list[str]:
        if not self.is_open:
            self.open()
        self.is_open = False
        values = self.exchange([str(word) for word in words])
        self.is_open = True
        return values


class PostgreSql(Database):
    """Executes statements as one transaction, and returns the only column of all rows."""

    port = 5432

    def open(self) -> None:
        super().open()
        self.send(b"", struct.pack("!I", 196608) + b"user\0wrack\0database\0postgres\0\0")

    def exchange(self, words: list[str]) -> list[str]:
        return self.send(b"Q", ";".join(words).encode() + b"\0")

    def send(self, kind: bytes, body: bytes) -> list[str]:
        self.file.write(kind + struct.pack("!I", len(body) + 4) + body)
        self.file.flush()
        rows: list[str] = []
        while len(head := self.file.read(5)) == 5:
            kind, length = struct.unpack("!cI", head)
            body = self.file.read(length - 4)
            if kind == b"D":
                rows.append(body[6:].decode())
            elif kind == b"E":
                raise OSError(body.decode(errors="replace"))
            elif kind == b"Z":
                return rows
        raise OSError("PostgreSQL closed the connection")


class Redis(Database):
    """Executes a command, and returns its one value, or none for nil."""

    port = 6379

    def exchange(self, words: list[str]) -> list[str]:
        self.file.write(b"*%d\r\n" % len(words))
        for word in map(str.encode, words):
            self.file.write(b"$%d\r\n%s\r\n" % (len(word), word))
        self.file.flush()
        head = self.file.readline().decode().strip()
        if not head or head[0] == "-":
            raise OSError(head or "Redis closed the connection")
        if head == "$-1":
            return []
        return [self.file.read(int(head[1:]) + 2)[:-2].decode() if head[0] == "$" else head[1:]]
