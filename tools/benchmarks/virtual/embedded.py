"""A store of registers on an embedded database, with the requests of store.py.

usage: embedded.py sqlite-journal | sqlite-wal | lmdb | lmdb-writemap
"""

import socket
import sqlite3
import sys
from _thread import allocate_lock, start_new_thread


class Sqlite:
    def __init__(self, settings: str) -> None:
        self.db = sqlite3.connect("db", isolation_level=None, check_same_thread=False)
        self.db.executescript(f"{settings}; create table if not exists kv (k text primary key, v)")

    def read(self, key: str) -> str:
        rows = self.db.execute("select v from kv where k = ?", (key,)).fetchall()
        return str(rows[0][0]) if rows else "null"

    def write(self, key: str, value: str) -> None:
        self.db.execute("insert or replace into kv values (?, ?)", (key, value))


class Lmdb:
    def __init__(self, *, writemap: bool) -> None:
        self.db = __import__("lmdb").open("db", writemap=writemap)

    def read(self, key: str) -> str:
        with self.db.begin() as transaction:
            return str(transaction.get(key.encode(), b"null"), "utf-8")

    def write(self, key: str, value: str) -> None:
        with self.db.begin(write=True) as transaction:
            transaction.put(key.encode(), value.encode())


def open_store(name: str) -> Sqlite | Lmdb:
    if name.startswith("lmdb"):
        return Lmdb(writemap=name == "lmdb-writemap")
    if name == "sqlite-wal":
        checkpoints = "pragma wal_autocheckpoint=20"
        return Sqlite(f"pragma journal_mode=wal; pragma synchronous=full; {checkpoints}")
    # The removal of the journal commits a transaction, and only `extra` syncs its folder then.
    return Sqlite("pragma journal_mode=delete; pragma synchronous=extra")


def answer(request: bytes) -> bytes:
    method, path, _ = request.decode().split()
    key, _, value = path[1:].partition("/")
    with lock:
        if method == "PUT":
            store.write(key, value)
        body = store.read(key) if method == "GET" else ""
    return f"HTTP/1.1 200 OK\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def talk(connection: socket.socket) -> None:
    with connection, connection.makefile("rb") as lines:
        for request in lines:
            while lines.readline().strip():
                pass
            connection.sendall(answer(request))


store, lock = open_store(sys.argv[1]), allocate_lock()
listener = socket.create_server(("", 8080))
while True:
    start_new_thread(talk, (listener.accept()[0],))
