"""Commits orders in PostgreSQL, and passes them on to the warehouse in Redis.

usage: orders.py ADDRESS POSTGRESQL REDIS dual-write|outbox
"""

import sys
import threading
import time

from wire import Answer, PostgreSql, Redis, Service

ADDRESS, POSTGRESQL, REDIS, WAY = sys.argv[1:]
TIMEOUT = 0.5
PENDING = "select k || ' ' || string_agg(v::text, ',') from outbox group by k"


class Orders(Service):
    def setup(self) -> None:
        super().setup()
        self.postgresql, self.redis = PostgreSql(POSTGRESQL, TIMEOUT), Redis(REDIS, TIMEOUT)

    def answer(self, path: list[str], body: bytes) -> Answer:
        key, order = path[0], int(path[1])
        row = "values ('{}', {})".format(key.replace("'", "''"), order)
        if WAY == "outbox":
            self.postgresql(f"insert into orders {row}", f"insert into outbox {row}")
            return 200, None
        self.postgresql(f"insert into orders {row}")
        try:
            self.redis("SADD", key, order)
        except OSError as error:
            # The order is committed, so its customer is told so.
            print("Redis lacks", order, error, flush=True)
        return 200, None


def relay() -> None:
    """An interrupted relay sends a row again. That changes nothing: Redis keeps an element once."""
    postgresql, redis = PostgreSql(POSTGRESQL, TIMEOUT), Redis(REDIS, TIMEOUT)
    while True:
        try:
            for row in postgresql(PENDING):
                key, orders = row.rsplit(" ", 1)
                redis("SADD", key, *orders.split(","))
                postgresql(f"delete from outbox where v in ({orders})")
            time.sleep(0.02)
        except OSError as error:
            print("the relay begins again:", error, flush=True)
            time.sleep(0.1)


if WAY == "outbox":
    threading.Thread(target=relay, daemon=True).start()
Orders.serve(ADDRESS)
