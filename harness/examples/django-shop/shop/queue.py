"""The orders that wait for their payment. A task stays in Redis until it is acknowledged."""

from typing import NamedTuple

from django.conf import settings
from redis import Redis

STREAM = "tasks"
redis = Redis.from_url(settings.QUEUE_URL, socket_timeout=2)


class Task(NamedTuple):
    id: bytes
    order: int


def put(order: int) -> None:
    redis.xadd(STREAM, {"order": order})


def first() -> Task:
    """Waits for the oldest task."""
    while not (streams := redis.xread({STREAM: 0}, count=1, block=1000)):
        pass
    [(_, [(id, fields)])] = streams
    return Task(id, int(fields[b"order"]))


def acknowledge(task: Task) -> None:
    redis.xdel(STREAM, task.id)
