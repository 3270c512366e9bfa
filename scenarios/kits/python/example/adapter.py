"""A small Redis lock: SET NX PX with a random value, and a release that compares the value."""

import time
import uuid

import redis

from locklab_adapter import Adapter, Refused, Settings, run

RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"


class RedisLock(Adapter):
    name, version, leases = "python-example", "1", True

    def init(self, settings: Settings) -> None:
        host, port = settings.address()
        # No retries: a repeated SET NX would report this client's own lock as busy.
        self.redis = redis.Redis(host, port, socket_timeout=settings.lease, retry=None)
        self.lease_ms = int(settings.lease * 1000)
        self.values: dict[str, bytes] = {}

    def acquire(self, lock: str, wait: float) -> None:
        value, deadline = uuid.uuid4().bytes, time.monotonic() + wait
        while not self.redis.set(lock, value, nx=True, px=self.lease_ms):
            if time.monotonic() > deadline:
                raise Refused(definite=True)
            time.sleep(0.01)
        self.values[lock] = value

    def check(self, lock: str) -> bool:
        return self.redis.get(lock) == self.values[lock]

    def release(self, lock: str) -> bool:
        return self.redis.eval(RELEASE, 1, lock, self.values.pop(lock)) == 1


run(RedisLock())
