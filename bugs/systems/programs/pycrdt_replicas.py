"""A replica of a shared document with sets of tags. The arguments are the other replicas.

SQLite stores every update before it is acknowledged. An outbox delivers each local update to each
peer at least once, which is all that a CRDT requires.
"""

import asyncio
import os
import sqlite3
import sys
from typing import Any

from aiohttp import ClientError, ClientSession, ClientTimeout, web
from pycrdt import Doc, Map  # type: ignore[import-not-found]

database = sqlite3.connect("replica.db")
database.executescript("""
    pragma journal_mode = wal;
    pragma synchronous = full;
    create table if not exists updates (body blob);
    create table if not exists outbox (peer text, body blob, primary key (peer, body));
""")
# A process that was killed can leave a commit that is visible, but not yet durable.
os.sync()

document = Doc()
document["tags"] = tags = Map()
queues: dict[str, asyncio.Queue[bytes]] = {peer: asyncio.Queue() for peer in sys.argv[1:]}


async def add(request: Any) -> Any:
    updates: list[bytes] = []
    subscription = document.observe(lambda event: updates.append(event.update))
    tags["{key}/{tag}".format_map(request.match_info)] = True
    document.unobserve(subscription)
    (update,) = updates
    with database:
        database.execute("insert into updates values (?)", [update])
        for peer, queue in queues.items():
            database.execute("insert into outbox values (?, ?)", [peer, update])
            queue.put_nowait(update)
    return web.Response()


async def read(request: Any) -> Any:
    pairs = (name.split("/") for name in tags)
    found = sorted(int(tag) for key, tag in pairs if key == request.match_info["key"])
    return web.json_response({"value": found})


async def receive(request: Any) -> Any:
    update = await request.read()
    with database:
        database.execute("insert into updates values (?)", [update])
    document.apply_update(update)
    return web.Response()


async def deliver(peer: str) -> None:
    async with ClientSession(timeout=ClientTimeout(total=2), raise_for_status=True) as session:
        while True:
            update = await queues[peer].get()
            try:
                async with session.post(f"http://{peer}:8080/updates", data=update):
                    pass
            except (ClientError, TimeoutError):
                queues[peer].put_nowait(update)
                await asyncio.sleep(0.5)
                continue
            with database:
                database.execute("delete from outbox where peer = ? and body = ?", [peer, update])


async def main() -> None:
    for (update,) in database.execute("select body from updates order by rowid"):
        document.apply_update(update)
    for peer, update in database.execute("select peer, body from outbox order by rowid"):
        queues[peer].put_nowait(update)
    application = web.Application()
    application.router.add_post("/add/{key}/{tag}", add)
    application.router.add_get("/read/{key}", read)
    application.router.add_post("/updates", receive)
    runner = web.AppRunner(application)
    await runner.setup()
    await web.TCPSite(runner, "0.0.0.0", 8080).start()
    await asyncio.gather(*map(deliver, queues))


asyncio.run(main())
