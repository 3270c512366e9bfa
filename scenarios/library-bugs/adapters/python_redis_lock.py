"""python-redis-lock with automatic renewal. With `retries`, a renewal is retried after an error."""

import time

import redis
import redis_lock
from locklab_adapter import Adapter, Refused, Settings, run


class RetryingLock(redis_lock.Lock):
    def extend(self, expire: int | None = None) -> None:
        deadline = time.monotonic() + self._expire
        while True:
            try:
                return super().extend(expire)
            except redis.RedisError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.02)


class Renewer(Adapter):
    name, version = "python-redis-lock", redis_lock.__version__
    renews = True

    def init(self, settings: Settings) -> None:
        self.redis = redis.StrictRedis(*settings.address(), socket_timeout=settings.lease * 3)
        self.lease, self.locks = max(1, round(settings.lease)), {}
        self.kind = RetryingLock if settings.options.get("retries") else redis_lock.Lock

    def acquire(self, lock: str, wait: float) -> None:
        mine = self.kind(self.redis, lock, expire=self.lease, auto_renewal=True)
        deadline = time.monotonic() + wait
        while not mine.acquire(timeout=1):
            if time.monotonic() > deadline:
                raise Refused(definite=True)
        self.locks[lock] = mine

    def check(self, lock: str) -> bool:
        return self.locks[lock].get_owner_id() == self.locks[lock].id

    def release(self, lock: str) -> bool:
        try:
            self.locks[lock].release()
        except redis_lock.NotAcquired:
            return False
        return True


run(Renewer())
