"""redis-py's Lock on the primary that Sentinel names."""

import redis
from locklab_adapter import Adapter, Refused, Settings, run
from redis.backoff import NoBackoff
from redis.exceptions import LockNotOwnedError
from redis.lock import Lock
from redis.retry import Retry
from redis.sentinel import Sentinel


class RedisPySentinel(Adapter):
    name, version, leases = "redis-py Sentinel", redis.__version__, True

    def init(self, settings: Settings) -> None:
        # Retries are off: a repeated SET NX or release fails if its first copy took effect.
        options = {"socket_timeout": 1, "socket_connect_timeout": 1, "retry": Retry(NoBackoff(), 0)}
        addresses = [settings.address(number) for number in range(len(settings.endpoints))]
        self.redis = Sentinel(addresses, sentinel_kwargs=options, **options).master_for("main")
        self.lease = settings.lease
        self.locks: dict[str, Lock] = {}
        try:
            # A running application is already connected when a fault begins.
            self.redis.ping()
        except redis.RedisError:
            pass

    def acquire(self, lock: str, wait: float) -> None:
        mine = self.redis.lock(lock, timeout=self.lease, blocking_timeout=wait, sleep=self.lease / 100)
        if not mine.acquire():
            raise Refused(definite=True)
        self.locks[lock] = mine

    def check(self, lock: str) -> bool:
        return self.locks[lock].owned()

    def release(self, lock: str) -> bool:
        try:
            self.locks.pop(lock).release()
        except LockNotOwnedError:
            return False
        return True


run(RedisPySentinel())
