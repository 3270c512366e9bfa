"""aetcd 1.0.0: after ten seconds of waiting, `async with` runs its body without the lock.

Usage: aetcd_with_timeout.py PORT, with a disposable etcd on 127.0.0.1:PORT.
"""

import asyncio
import sys

import aetcd


async def main() -> None:
    client = aetcd.Client("127.0.0.1", int(sys.argv[1]))
    async with client, client.lock(b"job", ttl=60) as first, client.lock(b"job", ttl=60):
        print("BUG: both bodies run" if await first.is_acquired() else "ok")


asyncio.run(main())
