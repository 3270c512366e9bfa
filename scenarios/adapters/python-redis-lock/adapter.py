"""python-redis-lock, with a thread that renews the lease."""

import importlib.metadata
import time

import redis
import redis_lock
from locklab_adapter import Adapter, Refused, run


class PythonRedisLock(Adapter):
    name, version = "python-redis-lock", importlib.metadata.version("python-redis-lock")
    leases = renews = True

    def init(self, settings):
        host, port = settings.address()
        timeouts = {} if settings.options.get("defaults") else {"socket_timeout": settings.lease * 3}
        self.redis, self.plain = redis.StrictRedis(host, port, **timeouts), settings.options.get("plain")
        # It takes whole seconds.
        self.lease, self.locks = max(1, round(settings.lease)), {}
        if settings.options.get("warm_scripts"):
            # A server that has been in use knows the scripts. Otherwise the first renewal takes three round trips.
            for script in (redis_lock.EXTEND_SCRIPT, redis_lock.UNLOCK_SCRIPT):
                self.redis.script_load(script)

    def acquire(self, lock, wait):
        mine = redis_lock.Lock(self.redis, lock, expire=self.lease, auto_renewal=True)
        give_up = time.monotonic() + wait
        # Who waits hears when a lock is given back, but not when its lease runs out: so it asks again.
        while not mine.acquire(timeout=1):
            if time.monotonic() > give_up:
                raise Refused(definite=True)
        self.locks[lock] = mine

    def check(self, lock):
        # Who owns it, as the server says: the library itself only knows that it once got it.
        return self.plain or self.locks[lock].get_owner_id() == self.locks[lock].id

    def release(self, lock):
        try:
            self.locks[lock].release()
            return True
        except redis_lock.NotAcquired:
            return False


run(PythonRedisLock())
