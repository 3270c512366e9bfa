"""aiozk's Lock recipe."""

from importlib.metadata import version

from aiozk import ZKClient, exc
from aiozk.recipes.lock import Lock
from locklab_adapter import Adapter, Settings, current_call, run


class Aiozk(Adapter):
    name, version = "aiozk", version("aiozk")
    leases = renews = fair = concurrent = cancels = True

    async def init(self, settings: Settings) -> None:
        self.client = ZKClient(",".join(settings.endpoints), session_timeout=settings.lease)
        await self.client.start()
        self.locks: dict[tuple[int, str], Lock] = {}

    async def acquire(self, lock: str, wait: float) -> bool:
        mine = self.client.recipes.Lock(f"/locks/{lock}")
        try:
            # The timeout includes the requests that a free lock needs.
            await mine.acquire(timeout=max(wait, 0.1))
        except exc.TimeoutError:
            return False
        self.locks[current_call().holder, lock] = mine
        return bool(mine.locked())

    async def check(self, lock: str) -> bool:
        # `locked()` is a local flag, so ask the server for the holder's node.
        paths = list(self.locks[current_call().holder, lock].owned_paths.values())
        return bool(paths and await self.client.exists(paths[0]))

    async def release(self, lock: str) -> bool:
        # A release succeeds whether or not the node still exists.
        try:
            return await self.check(lock)
        finally:
            mine = self.locks[current_call().holder, lock]
            if mine.owned_paths:
                await mine.release()


run(Aiozk())
