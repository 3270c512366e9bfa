"""The Lock of redis-py 2.10, from several threads."""

import redis
from locklab_adapter import Adapter, Settings, current_call, run
from redis.exceptions import LockError
from redis.lock import Lock


class RedisPy(Adapter):
    name, version = "redis-py", redis.__version__
    leases = concurrent = shared_objects = True

    def init(self, settings: Settings) -> None:
        self.redis = redis.StrictRedis(*settings.address(), socket_timeout=settings.lease)
        self.lease = settings.lease
        self.locks: dict[tuple[int | None, str], Lock] = {}

    def lock_object(self, lock: str) -> Lock:
        key = (None if current_call().shared else current_call().holder, lock)
        if key not in self.locks:
            self.locks.setdefault(key, self.redis.lock(lock, timeout=self.lease))
        return self.locks[key]

    def acquire(self, lock: str, wait: float) -> bool:
        mine = self.lock_object(lock)
        # Early releases read only the attribute, and ignore the argument of `acquire`.
        mine.blocking_timeout = wait
        return bool(mine.acquire(blocking_timeout=wait))

    def release(self, lock: str) -> bool:
        try:
            self.lock_object(lock).release()
        except LockError:
            return False
        return True


run(RedisPy())
