"""Registers that only the holder of a lease may use. After a restart, the lease is free."""

from time import monotonic

import store
from database import turn
from web import Status, serve

LEASE_S = 40
holder, expires = "", float("-inf")


def acquire(candidate: str) -> str:
    global holder, expires
    with turn:
        if candidate == holder or monotonic() >= expires:
            holder, expires = candidate, monotonic() + LEASE_S
        return holder


def fenced(caller: str, function: str, *words: str) -> object:
    with turn:
        if caller != holder:
            raise Status(503, "The caller does not hold the lease.")
        return getattr(store, function)(*words)


serve(acquire, fenced, store.health)
