"""Changes counters in Redis under a lock that runs out after a second.

usage: worker.py ADDRESS REDIS
"""

import sys
import time
import uuid

from wire import Answer, Redis, Service

ADDRESS, REDIS = sys.argv[1:]
UNLOCK = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end"


class Worker(Service):
    def setup(self) -> None:
        super().setup()
        self.redis = Redis(REDIS, 2)

    def read(self, key: str) -> int:
        return sum(map(int, self.redis("GET", key)))

    def answer(self, path: list[str], body: bytes) -> Answer:
        key = path[0]
        if self.command == "GET":
            return 200, self.read(key)
        lock, token = f"lock:{key}", uuid.uuid4()
        while not self.redis("SET", lock, token, "NX", "PX", 1000):
            time.sleep(0.005)
        number = self.read(key) + int(path[1])
        time.sleep(0.025)  # stands for what the worker computes
        self.redis("SET", key, number)
        self.redis("EVAL", UNLOCK, 1, lock, token)
        return 200, number


Worker.serve(ADDRESS)
