"""Scores in the PostgreSQL database whose URL is the argument, through a connection pool."""

import sys

from psycopg_pool import ConnectionPool  # type: ignore[import-not-found]
from service import serve

pool = ConnectionPool(
    sys.argv[1],
    min_size=2,
    max_size=8,
    timeout=1,
    reconnect_timeout=5,
    open=True,
    kwargs={
        "autocommit": True,
        "connect_timeout": 2,
        "keepalives_idle": 5,
        "keepalives_interval": 1,
        "keepalives_count": 5,
        "tcp_user_timeout": 10000,
    },
)


def read(key: str) -> object:
    with pool.connection() as connection:
        row = connection.execute("select score from scores where name = %s", [key]).fetchone()
    return row[0] if row else None


def write(key: str, value: int) -> None:
    with pool.connection() as connection:
        connection.execute(
            "insert into scores values (%s, %s)"
            " on conflict (name) do update set score = excluded.score",
            [key, value],
        )


serve(read, write)
