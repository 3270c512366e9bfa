"""python-redis-lock 3.x, with a thread that renews the lease."""

import math
import time
from importlib.metadata import version

import redis
from locklab_adapter import Adapter, Settings, current_call, run
from redis_lock import Lock, NotAcquired


class PythonRedisLock(Adapter):
    name, version = "python-redis-lock", version("python-redis-lock")
    leases = renews = concurrent = True

    def init(self, settings: Settings) -> None:
        self.lease = math.ceil(settings.lease)
        self.redis = redis.StrictRedis(*settings.address(), socket_timeout=3 * self.lease)
        self.locks: dict[tuple[int, str], Lock] = {}

    def acquire(self, lock: str, wait: float) -> bool:
        mine = Lock(self.redis, lock, expire=self.lease, auto_renewal=True)
        deadline = time.monotonic() + wait
        # A timeout is a positive number of whole seconds, and must not exceed the lease.
        while (timeout := min(int(deadline - time.monotonic() + 0.5), self.lease)) > 0:
            if mine.acquire(timeout=timeout):
                break
        else:
            if not mine.acquire(blocking=False):
                return False
        self.locks[current_call().holder, lock] = mine
        return True

    def check(self, lock: str) -> bool:
        mine = self.locks[current_call().holder, lock]
        return bool(mine.get_owner_id() == mine.id)

    def release(self, lock: str) -> bool:
        try:
            self.locks.pop((current_call().holder, lock)).release()
        except NotAcquired:
            return False
        return True


run(PythonRedisLock())
