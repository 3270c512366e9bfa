"""The package `redlock`."""

import importlib.metadata
import time

from locklab_adapter import Adapter, Settings, run
from redlock import RedLockFactory


class Redlock(Adapter):
    name, version = "redlock", importlib.metadata.version("redlock")

    def init(self, settings: Settings) -> None:
        timeout = {"socket_timeout": settings.lease / 10}
        servers = [{"url": f"redis://{endpoint}", **timeout} for endpoint in settings.endpoints]
        self.factory, self.ttl, self.held = RedLockFactory(servers), int(settings.lease * 1000), {}

    def acquire(self, lock: str, wait: float) -> bool:
        mine = self.factory.create_lock(lock, ttl=self.ttl, retry_times=1)
        deadline = time.monotonic() + wait
        while not mine.acquire():
            if time.monotonic() >= deadline:
                return False
        self.held[lock] = mine
        return True

    def release(self, lock: str) -> None:
        self.held.pop(lock).release()


run(Redlock())
