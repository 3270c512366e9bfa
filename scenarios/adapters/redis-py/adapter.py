"""redis-py's own Lock."""

import redis
from locklab_adapter import Adapter, Refused, run
from redis.backoff import NoBackoff
from redis.exceptions import LockNotOwnedError
from redis.retry import Retry


class RedisPy(Adapter):
    name, version, leases = "redis-py", redis.__version__, True

    def init(self, settings):
        host, port = settings.address()
        # Retries are off: a repeated SET NX or release fails if its first copy took effect, and the adapter would
        # report that as a definite failure.
        tuned = {"socket_timeout": settings.lease, "socket_connect_timeout": 1, "retry": Retry(NoBackoff(), 0)}
        defaults = settings.options.get("defaults")
        self.redis = redis.Redis(host, port, **({} if defaults else tuned))
        self.retries = bool(defaults)
        self.polling = {} if defaults else {"sleep": settings.lease / 100}
        self.lease, self.locks, self.plain = settings.lease, {}, settings.options.get("plain")

    def acquire(self, lock, wait):
        mine = self.redis.lock(lock, timeout=self.lease, blocking_timeout=wait, **self.polling)
        if not mine.acquire():
            raise Refused(definite=not self.retries)
        self.locks[lock] = mine

    def check(self, lock):
        return self.plain or self.locks[lock].owned()

    def release(self, lock):
        try:
            self.locks.pop(lock).release()
            return True
        except LockNotOwnedError:
            return None if self.retries else False


run(RedisPy())
