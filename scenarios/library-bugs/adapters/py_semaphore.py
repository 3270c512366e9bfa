"""The Python package `redis-semaphore`."""

import importlib.metadata
import time

import redis
from locklab_adapter import Adapter, Settings, run
from redis_semaphore import NotAvailable, Semaphore


class RedisSemaphore(Adapter):
    name, version, permits = "redis-semaphore", importlib.metadata.version("redis-semaphore"), 2

    def init(self, settings: Settings) -> None:
        self.redis, self.lease, self.held = redis.Redis(*settings.address()), settings.lease, {}

    def acquire(self, lock: str, wait: float) -> bool:
        # Stale permits are reclaimed only at the start of a call, so it polls.
        mine = Semaphore(self.redis, self.permits, lock, self.lease, blocking=False)
        deadline = time.monotonic() + wait
        while True:
            try:
                mine.acquire()
            except NotAvailable:
                if time.monotonic() >= deadline:
                    return False
                time.sleep(0.1)
            else:
                self.held[lock] = mine
                return True

    def check(self, lock: str) -> bool:
        return self.held[lock].has_lock()

    def release(self, lock: str) -> bool:
        return self.held[lock].release() is not False


run(RedisSemaphore())
