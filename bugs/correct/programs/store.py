"""Registers and sets in SQLite."""

from database import sql
from web import Status, serve

PAGE = 20

sql("create table if not exists registers (key text primary key, value int) without rowid")
sql("create table if not exists sets (key text, element int, unique (key, element))")


def read(key: str) -> object:
    for (value,) in sql("select value from registers where key = ?", key):
        return value
    raise Status(404, "There is no such key.")


def write(key: str, value: str) -> None:
    sql("replace into registers values (?, ?)", key, value)


def cas(key: str, expected: str, value: str) -> None:
    update = "update registers set value = ? where key = ? and value = ? returning key"
    if not sql(update, value, key, expected):
        raise Status(409, "The key has another value.")


def add(key: str, *new: str) -> None:
    sql("insert or ignore into sets select ?, value from json_each(?)", key, f"[{','.join(new)}]")


def elements(key: str) -> list[int]:
    return [element for (element,) in sql("select element from sets where key = ?", key)]


def page(key: str, after: str = "0") -> object:
    """New elements come last, so all pages together are the set at the time of the last one."""
    query = "select rowid, element from sets where key = ? and rowid > ? order by rowid limit ?"
    rows = sql(query, key, int(after), PAGE + 1)
    link = f"/page/{key}/{rows[PAGE - 1][0]}" if len(rows) > PAGE else None
    return {"items": [element for _, element in rows[:PAGE]], "next": link}


def health() -> None:
    pass


if __name__ == "__main__":
    serve(read, write, cas, add, elements, page, health)
