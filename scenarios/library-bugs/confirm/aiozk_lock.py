"""aiozk 0.32.0: a cancelled waiter leaves its node, and a reconnected one is never woken.

Usage: aiozk_lock.py PORT, with a disposable ZooKeeper on 127.0.0.1:PORT.
"""

import asyncio
import sys

from aiozk import ZKClient, exc


async def connect() -> ZKClient:
    client = ZKClient(f"127.0.0.1:{sys.argv[1]}", session_timeout=6)
    await client.start()
    return client


async def is_granted(client: ZKClient, path: str, timeout: float) -> bool:
    try:
        await client.recipes.Lock(path).acquire(timeout=timeout)
    except exc.TimeoutError:
        return False
    return True


async def main() -> None:
    holder, waiter = await connect(), await connect()

    async with holder.recipes.Lock("/cancel"):
        attempt = asyncio.create_task(is_granted(waiter, "/cancel", 60))
        await asyncio.sleep(1)
        attempt.cancel()
    is_free = await is_granted(holder, "/cancel", 15)
    print("ok" if is_free else "BUG: a cancelled waiter blocks the lock")

    async with holder.recipes.Lock("/reconnect"):
        attempt = asyncio.create_task(is_granted(waiter, "/reconnect", 25))
        await asyncio.sleep(1)
        session = waiter.session.session_id
        waiter.session.conn.writer.transport.abort()
        await asyncio.sleep(10)
        await waiter.exists("/")
        assert waiter.session.session_id == session
    print("ok" if await attempt else "BUG: the waiter timed out beside a free lock")


asyncio.run(main())
