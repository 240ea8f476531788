"""An asyncio proxy for the store. From its 40th request on, it `awaits` or `blocks` for ever."""

import asyncio
import sys
import threading
from itertools import count

numbers = count()


async def serve(reader, writer):
    while request := await reader.read(4096):
        is_late = next(numbers) >= 40
        if is_late and sys.argv[1] == "awaits":
            await forever.wait()
        if is_late and sys.argv[1] == "blocks":
            threading.Event().wait()
        answer, store = await asyncio.open_connection("db", 8080)
        store.write(request)
        store.write_eof()
        writer.write(await answer.read())
        store.close()


async def main():
    await asyncio.start_server(serve, "0.0.0.0", 8080)
    await forever.wait()


forever = asyncio.Event()
asyncio.run(main())
