"""coredis's Lock on Redis Cluster, where it waits for a replica to acknowledge the key."""

import asyncio
from importlib.metadata import version

import coredis
from coredis.exceptions import LockReleaseError
from coredis.patterns.lock import Lock
from locklab_adapter import Adapter, Refused, Settings, run


class Coredis(Adapter):
    name, version = "coredis", version("coredis")
    leases = cancels = True

    async def init(self, settings: Settings) -> None:
        self.lease = settings.lease
        self.held: dict[str, tuple[Lock, str]] = {}
        opened = asyncio.get_running_loop().create_future()

        # One task must both enter and leave the client.
        async def keep_open() -> None:
            async with coredis.RedisCluster(*settings.address()) as client:
                opened.set_result(client)
                await asyncio.Event().wait()

        self.keeper = asyncio.create_task(keep_open())
        first, _ = await asyncio.wait([opened, self.keeper], return_when=asyncio.FIRST_COMPLETED)
        self.client = first.pop().result()

    async def acquire(self, lock: str, wait: float) -> None:
        mine = Lock(self.client, lock, self.lease, blocking=wait > 0, blocking_timeout=wait or None)
        if not await mine.acquire():
            raise Refused(definite=False)  # The client may repeat a SET.
        self.held[lock] = mine, mine.local.get()

    async def check(self, lock: str) -> bool:
        return await self.client.get(lock) == self.held[lock][1].encode()

    async def release(self, lock: str) -> bool | None:
        try:
            await self.held[lock][0].release()
        except LockReleaseError as error:
            return False if "unlocked" in str(error) else None  # It may repeat the script.
        return True


run(Coredis())
