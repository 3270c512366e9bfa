"""aiozk 0.32.0: one connection reset can end an idle holder's session.

The client reconnects only when its next ping has timed out, a whole session timeout after its last
request. The session survives only as long as ZooKeeper rounds its expiry up to the next tick.

Usage: aiozk_reset.py PORT, with a disposable ZooKeeper on 127.0.0.1:PORT. Short ticks make the loss
likely: set tickTime=5 and maxSessionTimeout=10000.
"""

import asyncio
import sys

from aiozk import ZKClient


async def main() -> None:
    holder = ZKClient(f"127.0.0.1:{sys.argv[1]}", session_timeout=2)
    await holder.start()
    lock = holder.recipes.Lock("/reset")
    await lock.acquire()
    [node] = lock.owned_paths.values()
    for resets in range(1, 21):
        holder.session.conn.writer.transport.abort()
        await asyncio.sleep(4)
        if not await holder.exists(node):
            print(f"BUG: reset {resets} has ended the lock, although the server was reachable")
            return
    print("ok")


asyncio.run(main())
