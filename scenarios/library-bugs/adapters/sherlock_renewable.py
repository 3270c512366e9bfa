"""sherlock's RedisLock, which its holder renews on request."""

import math
from importlib.metadata import version

import redis
from locklab_adapter import Adapter, Settings, current_call, run
from sherlock import LockException, LockTimeoutException, RedisLock


class Sherlock(Adapter):
    name, version = "sherlock", version("sherlock")
    leases = extends = concurrent = True

    def init(self, settings: Settings) -> None:
        self.redis = redis.Redis(*settings.address(), socket_timeout=settings.lease)
        self.lease = math.ceil(settings.lease)
        self.uses_with = settings.options.get("entry_point") == "with"
        self.locks: dict[tuple[int, str], RedisLock] = {}

    def acquire(self, lock: str, wait: float) -> bool:
        mine = RedisLock(lock, client=self.redis, expire=self.lease, timeout=wait)
        try:
            mine.__enter__() if self.uses_with else mine.acquire()
        except LockTimeoutException:
            return False
        self.locks[current_call().holder, lock] = mine
        return True

    def extend(self, lock: str) -> bool:
        return bool(self.locks[current_call().holder, lock].renew())

    def release(self, lock: str) -> bool:
        mine = self.locks.pop((current_call().holder, lock))
        try:
            mine.__exit__(None, None, None) if self.uses_with else mine.release()
        except LockException:
            return False
        return True


run(Sherlock())
