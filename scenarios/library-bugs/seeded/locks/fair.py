"""A fair, renewed semaphore. Waiters draw a ticket and poll, and a wait can be cancelled."""

import contextlib
import threading
from typing import ClassVar

from fixed import Hold, clock
from locklab_adapter import Cancelled, Granted, Refused, Settings
from shared import EXPIRE, UNLESS_OWNER, Semaphore

QUEUE = "local queue, alive = KEYS[1] .. ':queue', KEYS[1] .. ':alive'"
PRUNE = """
for _, dead in ipairs(redis.call('ZRANGEBYSCORE', alive, 0, now)) do
  redis.call('HDEL', queue, dead) redis.call('ZREM', alive, dead)
end
"""
DEQUEUE = " redis.call('HDEL', queue, ARGV[1]) redis.call('ZREM', alive, ARGV[1]) "
UNLESS_NEXT = """
if not redis.call('ZSCORE', KEYS[1], ARGV[1]) then
  redis.call('HSETNX', queue, ARGV[1], redis.call('INCR', 'tickets'))
  redis.call('ZADD', alive, now + ARGV[2], ARGV[1])
  local number = tonumber
  local mine, ahead = number(redis.call('HGET', queue, ARGV[1])), #owners
  for _, ticket in ipairs(redis.call('HVALS', queue)) do
    if number(ticket) < mine then ahead = ahead + 1 end
  end
  if ahead >= 2 then return 0 end
end
"""
ADMIT = " redis.call('ZADD', KEYS[1], ARGV[2] + now, ARGV[1]) "
KEEP_KEY = "redis.call('PEXPIRE', KEYS[1], 10 * ARGV[2]) "
LEAVE = "if redis.call('ZREMRANGEBYRANK', KEYS[1], rank, rank) == 0 then return 0 end"
RANK = "local rank = redis.call('ZRANK', KEYS[1], ARGV[1]) or #owners "


class FairSemaphore(Semaphore):
    fair = cancels = True
    scripts: ClassVar = {
        "take": EXPIRE + QUEUE + PRUNE + UNLESS_NEXT + DEQUEUE + ADMIT + KEEP_KEY + "return 1",
        "renew": EXPIRE + UNLESS_OWNER + ADMIT + KEEP_KEY + "return 1",
        "free": EXPIRE + QUEUE + DEQUEUE + RANK + LEAVE + PRUNE + "return 1",
    }

    def init(self, settings: Settings) -> None:
        super().init(settings)
        self.cancelled = threading.Event()

    def cancel(self, lock: str) -> None:
        self.cancelled.set()

    def acquire(self, lock: str, wait: float) -> Granted:
        self.cancelled.clear()
        ticket, give_up = Hold(lock), clock() + wait
        try:
            while not self.attempt(ticket):
                if clock() >= give_up:
                    self.send("free", ticket)
                    raise Refused(definite=True)
                if self.cancelled.wait(min(self.lease / 20, give_up - clock())):
                    raise Cancelled
            return self.grant(ticket, 0)
        except OSError, Cancelled:
            with contextlib.suppress(OSError):
                self.send("free", ticket)
            raise
