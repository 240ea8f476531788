"""Counters in Redis, through redis-py with a timeout."""

from redis import Redis, RedisError
from web import TIMEOUT_S, Status, serve

redis = Redis("redis", socket_timeout=TIMEOUT_S)


def counter(key: str, amount: str | None = None) -> object:
    try:
        return {"sum": redis.incrby(key, int(amount)) if amount else int(redis.get(key) or 0)}
    except RedisError as error:
        raise Status(502, str(error)) from error


serve(counter)
