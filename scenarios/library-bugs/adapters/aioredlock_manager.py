"""aioredlock, with a fixed lease or, with `watchdog`, automatic extension."""

import importlib.metadata
import logging
import time

from aioredlock import Aioredlock, LockError
from locklab_adapter import Adapter, Refused, Settings, run

logging.disable(logging.CRITICAL)


class Manager(Adapter):
    name, version = "aioredlock", importlib.metadata.version("aioredlock")

    async def init(self, settings: Settings) -> None:
        servers = [f"redis://{endpoint}" for endpoint in settings.endpoints]
        self.manager = Aioredlock(servers, internal_lock_timeout=settings.lease, retry_count=1)
        self.renews = settings.options.get("watchdog", False)
        self.lease, self.locks = None if self.renews else settings.lease, {}

    async def acquire(self, lock: str, wait: float) -> None:
        self.manager.retry_count = max(1, round(wait / 0.2))
        deadline = time.monotonic() + wait
        while True:
            try:
                self.locks[lock] = await self.manager.lock(lock, lock_timeout=self.lease)
                return
            except LockError as error:
                if time.monotonic() > deadline:
                    raise Refused(definite=False, why=str(error)) from error
                self.manager.retry_count = 2

    async def check(self, lock: str) -> bool:
        return self.locks[lock].valid

    async def release(self, lock: str) -> None:
        await self.manager.unlock(self.locks[lock])


run(Manager())
