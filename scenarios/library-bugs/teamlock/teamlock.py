"""A Redis lock that can set its key and its expiry in two steps, for the tests of findings."""

import time
import uuid

from redis import Redis

RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"


class TeamLock:
    """One attempt to hold a lock for `ttl` seconds."""

    def __init__(self, client: Redis, name: str, ttl: float, variant: str) -> None:
        self.client, self.key, self.variant = client, f"lock:{name}", variant
        self.owner, self.millis = uuid.uuid4().hex, int(ttl * 1000)

    def acquire(self, timeout: float) -> bool:
        if "ping" in self.variant:
            self.client.ping()
        deadline = time.monotonic() + timeout
        while not self._take():
            if time.monotonic() >= deadline:
                return False
            time.sleep(0.1)
        return True

    def _take(self) -> bool:
        if "rewrite" in self.variant and self.client.set(self.key, "", nx=True, px=self.millis):
            self.client.getset(self.key, self.owner)
            return bool(self.client.pexpire(self.key, self.millis))
        if "two-step" not in self.variant:
            return bool(self.client.set(self.key, self.owner, nx=True, px=self.millis))
        is_taken = self.client.setnx(self.key, self.owner)
        return bool(is_taken and self.client.pexpire(self.key, self.millis))

    def is_held(self) -> bool:
        return bool(self.client.get(self.key) == self.owner.encode())

    def release(self) -> bool:
        return bool(self.client.eval(RELEASE, 1, self.key, self.owner))
