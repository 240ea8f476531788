"""Registers that shed load: 503 beyond four requests at once, and 429 beyond 30 a second.

A read beyond the rate gets a sentence with the status 200 instead, as pages for people often do.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Lock, Semaphore
from time import monotonic

import store
from web import Status, serve

RATE = 30.0
slots, bucket = Semaphore(4), Lock()
tokens, filled = RATE, monotonic()


def take_token() -> bool:
    global tokens, filled
    with bucket:
        now = monotonic()
        tokens, filled = min(RATE, tokens + (now - filled) * RATE), now
        if tokens < 1:
            return False
        tokens -= 1
        return True


@contextmanager
def admitted(refusal: Status) -> Iterator[None]:
    if not take_token():
        raise refusal
    if not slots.acquire(blocking=False):
        raise Status(503, "The server is overloaded.")
    try:
        yield
    finally:
        slots.release()


def read(key: str) -> object:
    with admitted(Status(200, "Sorry, we are busy. Please come back in 1 second.")):
        return store.read(key)


def write(key: str, value: str) -> None:
    with admitted(Status(429, "Too many requests.")):
        store.write(key, value)


serve(read, write)
