"""A lock without a lease. Its owner is a channel, and counts while a connection subscribes to it."""

import socket
from typing import ClassVar

from fixed import FREE, Fixed, Hold
from locklab_adapter import Granted
from server import exchange

OWNER = """
local owner = redis.call('GET', KEYS[1])
local is_alive = owner and redis.call('PUBSUB', 'NUMSUB', owner)[2] > 0
"""
CLAIM = """
if is_alive then return 0 end
redis.call('SET', KEYS[1], ARGV[1])
return 1
"""
VERIFY = "return is_alive and owner == ARGV[1] and 1 or 0"


class Connection(Fixed):
    leases = tokens = extends = False
    scripts: ClassVar = {"take": OWNER + CLAIM, "check": OWNER + VERIFY, "free": FREE}
    sessions: ClassVar[dict[str, socket.socket]] = {}

    def attempt(self, hold: Hold) -> int:
        with self.server.connect() as session:
            exchange(session, "SUBSCRIBE", hold.owner)
            if is_taken := self.send("take", hold):
                self.sessions[hold.keys[0]] = session.dup()
            return is_taken

    def grant(self, hold: Hold, token: int) -> Granted:
        super().grant(hold, token)
        return Granted()

    def check(self, lock: str) -> bool:
        return self.send("check", self.holds[lock]) > 0

    def release(self, lock: str) -> bool:
        with self.sessions.pop(lock):
            return super().release(lock)
