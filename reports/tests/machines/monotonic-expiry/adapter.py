import time
import uuid

import redis
from locklab_adapter import Adapter, Refused, Settings, run

TAKE = """if tonumber(redis.call('hget', KEYS[1], 'until') or 0) > tonumber(ARGV[2]) then return 0 end
redis.call('hset', KEYS[1], 'owner', ARGV[1], 'until', ARGV[3]) return 1"""
DROP = "if redis.call('hget', KEYS[1], 'owner') == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"


class Lock(Adapter):
    name, version, leases = "monotonic-expiry", "1", True

    def init(self, settings: Settings) -> None:
        self.redis, self.lease, self.mine = redis.Redis(*settings.address()), settings.lease, {}

    def acquire(self, lock: str, wait: float) -> None:
        owner, give_up = uuid.uuid4().hex, time.monotonic() + wait
        while not self.redis.eval(
            TAKE, 1, lock, owner, time.monotonic(), time.monotonic() + self.lease
        ):
            if time.monotonic() > give_up:
                raise Refused(definite=True)
            time.sleep(0.1)
        self.mine[lock] = owner

    def check(self, lock: str) -> bool:
        return self.redis.hget(lock, "owner") == self.mine[lock].encode()

    def release(self, lock: str) -> bool:
        return self.redis.eval(DROP, 1, lock, self.mine.pop(lock)) == 1


run(Lock())
