"""A server that is active while it holds the lease, and otherwise forwards to the holder.

Each process has a new name, so it also waits for the lease of its predecessor.

usage: lease_server.py ADDRESS STORE
"""

import os
import sys
from contextlib import suppress
from threading import Thread
from time import sleep

from web import Status, call, serve

RENEW_S = 2
address, store = sys.argv[1:]
name, holder = f"{os.urandom(8).hex()}@{address}", ""


def renew() -> None:
    global holder
    while True:
        with suppress(OSError):
            holder = call(store, "acquire", name)
        sleep(RENEW_S)


def execute(*words: str) -> object:
    if holder != name:
        raise Status(503, "No server is active.")
    return call(store, "fenced", name, *words)


def kv(*words: str) -> object:
    active = holder.partition("@")[2]
    return execute(*words) if active in ("", address) else call(active, "execute", *words)


Thread(target=renew, daemon=True).start()
serve(kv, execute)
