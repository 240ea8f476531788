"""A client program that accepts elements before the store has them, and sends them until it has.

With `batch`, it sends every 15 s. With `offline`, it sends at once; after a failure, it works
from its own copy, and connects again after up to 30 s. At the end of its input, it sends the rest.

usage: buffering.py batch|offline
"""

import json
import sys
from contextlib import suppress
from threading import Event, Thread
from time import sleep

from web import call

is_batch = sys.argv[1] == "batch"
INTERVAL_S = 15 if is_batch else 30
offline, ended = Event(), Event()
unsent: list[tuple[str, int]] = []
copies: dict[str, set[int]] = {}


def flush() -> None:
    batch = unsent.copy()
    with suppress(OSError):
        for key in dict(batch):
            call("store", "add", key, *(element for owner, element in batch if owner == key))
        del unsent[: len(batch)]
        offline.clear()


def keep_flushing() -> None:
    while not ended.wait(INTERVAL_S):
        flush()
    while unsent:
        flush()
        sleep(1)


def add(key: str, element: int) -> object:
    copies.setdefault(key, set()).add(element)
    if not is_batch and not offline.is_set():
        try:
            return {"ok": call("store", "add", key, element)}
        except OSError:
            offline.set()
    unsent.append((key, element))
    return {"ok": None}


def read(key: str) -> object:
    copy = copies.setdefault(key, set())
    if not offline.is_set():
        try:
            copy.update(call("store", "elements", key))
        except OSError as error:
            if is_batch:
                return {"fail": str(error)}
            offline.set()
    return {"ok": sorted(copy)}


Thread(target=keep_flushing).start()
for operation in map(json.loads, sys.stdin):
    is_add = operation["function"] == "add"
    answer = add(operation["key"], operation["value"]) if is_add else read(operation["key"])
    print(json.dumps(answer), flush=True)
ended.set()
