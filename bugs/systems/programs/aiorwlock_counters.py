"""Durable counters behind aiohttp. Each has a read-write lock, and threads do the file I/O."""

import asyncio
from collections import defaultdict
from typing import Any

from aiohttp import web
from aiorwlock import RWLock  # type: ignore[import-not-found]
from durable_numbers import load, store, sync_folder

locks: defaultdict[str, Any] = defaultdict(RWLock)


async def read(request: Any) -> Any:
    key = request.match_info["key"]
    async with locks[key].reader_lock:
        total = await asyncio.to_thread(load, key) or 0
    return web.json_response({"value": total})


async def increment(request: Any) -> Any:
    key, amount = request.match_info["key"], int(request.match_info["amount"])
    async with locks[key].writer_lock:
        total = (await asyncio.to_thread(load, key) or 0) + amount
        await asyncio.to_thread(store, key, total)
    return web.json_response({"value": total})


sync_folder()
application = web.Application()
application.router.add_get("/read/{key}", read)
application.router.add_post("/increment/{key}/{amount}", increment)
web.run_app(application, port=8080)
