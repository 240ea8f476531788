"""SQLite in the working folder, with a sync at each commit."""

import os
import sqlite3
from threading import RLock
from typing import Any

# A process that was killed can leave a commit that is visible, but not yet durable.
os.sync()
turn = RLock()
connection = sqlite3.connect("data.db", isolation_level=None, check_same_thread=False)
for setting in ("locking_mode = exclusive", "journal_mode = wal", "synchronous = full"):
    connection.execute(f"pragma {setting}")


def sql(statement: str, *values: object) -> list[Any]:
    with turn:
        return connection.execute(statement, values).fetchall()
