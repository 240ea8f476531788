"""A shop with charges, orders and transfers. It journals each change, and so survives a crash.

usage: shop.py ADDRESS [double-charge|oversell|overdraft]
"""

import json
import sys
import threading
import time
import uuid
from collections import Counter

from wire import Answer, Service

ADDRESS, BUG = [*sys.argv[1:], ""][:2]
Changes = dict[str, int]

lock = threading.Lock()
numbers: Counter[str] = Counter()
# The status of each request that was decided, by its idempotency key.
decided: dict[str, int] = {}


def enter(request: str, status: int, changes: Changes) -> None:
    decided[request] = status
    numbers.update(changes)


def is_covered(changes: Changes) -> bool:
    return all(change >= 0 or numbers[name] + change >= 0 for name, change in changes.items())


def decide(request: str, changes: Changes, checks_early: bool) -> int:
    """Applies all changes once, or none if a number would fall below zero."""
    if checks_early:
        with lock:
            was_covered = is_covered(changes)
        time.sleep(0.05)  # stands for a call to another service
    with lock:
        if request not in decided:
            is_made = was_covered if checks_early else is_covered(changes)
            entry = (request, 201, changes) if is_made else (request, 409, {})
            print(json.dumps(entry), file=journal, flush=True)
            enter(*entry)
        return decided[request]


def changes_of(kind: str, key: str, asked: dict[str, int]) -> Changes:
    if kind == "charges":
        return {f"charges/{key}": asked["amount"]}
    if kind == "stock":
        return {f"stock/{key}": asked["pieces"]}
    if kind == "orders":
        return {f"stock/{key}": -asked["quantity"]}
    if kind == "banks":
        opened = {f"{key}/{account}": asked["balance"] for account in range(asked["accounts"])}
        return {f"banks/{key}": asked["accounts"], **opened}
    return {f"{key}/{asked['from']}": -asked["amount"], f"{key}/{asked['to']}": asked["amount"]}


def read(kind: str, key: str) -> object:
    with lock:
        number = numbers[f"{kind}/{key}"]
        return [numbers[f"{key}/{one}"] for one in range(number)] if kind == "banks" else number


class Shop(Service):
    def answer(self, path: list[str], body: bytes) -> Answer:
        if self.headers["Authorization"] != "Bearer open-sesame":
            return 401, {"error": "no such token"}
        kind, key = path
        if self.command == "GET":
            return 200, {kind: read(kind, key)}
        forgets = (BUG, kind) == ("double-charge", "charges")
        checks_early = (BUG, kind) in [("oversell", "orders"), ("overdraft", "transfers")]
        request = str(uuid.uuid4()) if forgets else self.headers["Idempotency-Key"]
        return decide(request, changes_of(kind, key, json.loads(body)), checks_early), {}


with open("journal", "a+") as journal:
    journal.seek(0)
    for line in journal:
        enter(*json.loads(line))
    Shop.serve(ADDRESS)
