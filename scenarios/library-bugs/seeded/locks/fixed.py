"""A fixed lease with fencing tokens, a local deadline and explicit extension."""

import contextlib
import os
import random
import threading
import time
from typing import ClassVar

from locklab_adapter import Adapter, Granted, Refused, Settings, current_call
from server import Server

TAKE = """
for _, key in ipairs(KEYS) do
  local owner = redis.call('GET', key)
  if owner and owner ~= ARGV[1] then return 0 end
end
for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'PX', ARGV[2]) end
return redis.call('INCR', 'token')
"""
RENEW = """
for _, key in ipairs(KEYS) do
  if redis.call('GET', key) ~= ARGV[1] then return 0 end
  redis.call('PEXPIRE', key, ARGV[2])
end
return 1
"""
FREE = """
local freed = 0
for _, key in ipairs(KEYS) do
  if redis.call('GET', key) == ARGV[1] then freed = redis.call('DEL', key) end
end
return freed
"""

clock = time.monotonic


class Hold:
    def __init__(self, lock: str) -> None:
        self.keys = [lock, *current_call().also]
        self.owner = current_call().mode[0] + os.urandom(8).hex()
        self.deadline = 0.0
        self.ended = threading.Event()

    def has_ended_after(self, seconds: float) -> bool:
        # `Event.wait` follows the wall clock if Python was built without `sem_clockwait`.
        time.sleep(max(seconds, 0))
        return self.ended.is_set()


class Fixed(Adapter):
    name, version = "seeded", "1"
    tokens = extends = True
    scripts: ClassVar = {"take": TAKE, "renew": RENEW, "free": FREE}

    def init(self, settings: Settings) -> None:
        self.lease, self.millis = settings.lease, round(settings.lease * 1000)
        self.validity = self.lease * 0.95
        self.server = Server(settings.address(), timeout=self.lease / 4)
        self.holds: dict[str, Hold] = {}

    def send(self, step: str, hold: Hold) -> int:
        return self.server.run(self.scripts[step], hold.keys, hold.owner, self.millis)

    def attempt(self, hold: Hold) -> int:
        hold.deadline = clock() + self.validity
        return self.send("take", hold)

    def acquire(self, lock: str, wait: float) -> Granted:
        limit, is_definite = time.monotonic() + wait, True
        while True:
            hold = Hold(lock)
            try:
                if token := self.attempt(hold):
                    return self.grant(hold, token)
            except OSError:
                is_definite = False
                with contextlib.suppress(OSError):
                    self.send("free", hold)
            if time.monotonic() >= limit:
                raise Refused(is_definite)
            time.sleep(self.lease * random.uniform(0.02, 0.05))

    def grant(self, hold: Hold, token: int) -> Granted:
        self.holds[hold.keys[0]] = hold
        return Granted(token if self.tokens else None, hold.deadline - clock())

    def check(self, lock: str) -> bool:
        return clock() < self.holds[lock].deadline

    def renew(self, hold: Hold) -> bool:
        sent = clock()
        is_held = self.send("renew", hold) > 0
        hold.deadline = sent + self.validity if is_held else 0.0
        return is_held

    def extend(self, lock: str) -> bool:
        return self.renew(self.holds[lock])

    def release(self, lock: str) -> bool:
        hold = self.holds.pop(lock)
        hold.ended.set()
        return self.send("free", hold) > 0
