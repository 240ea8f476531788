"""Queues in SQLite. A message that is not acknowledged comes again after 90 s, or a restart."""

from time import monotonic

from database import sql, turn
from web import Status, serve

HIDDEN_S = 90
hidden_until: dict[int, float] = {}

sql("create table if not exists messages (id integer primary key autoincrement, queue, body int)")


def publish(queue: str, body: str) -> None:
    sql("insert into messages (queue, body) values (?, ?)", queue, body)


def receive(queue: str) -> object:
    with turn:
        now = monotonic()
        for number, body in sql("select id, body from messages where queue = ?", queue):
            if hidden_until.get(number, now) <= now:
                hidden_until[number] = now + HIDDEN_S
                return {"receipt": number, "body": body}
    raise Status(404, "No message is visible.")


def acknowledge(receipt: str) -> None:
    with turn:
        sql("delete from messages where id = ?", int(receipt))
        hidden_until.pop(int(receipt), None)


serve(publish, receive, acknowledge)
