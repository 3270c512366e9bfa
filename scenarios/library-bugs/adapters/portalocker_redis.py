"""portalocker's RedisLock, which is a subscription to a channel."""

import inspect
import signal
from importlib.metadata import version
from typing import Any

import redis
from locklab_adapter import Adapter, Settings, current_call, lost, run
from portalocker import AlreadyLocked, LockFlags, RedisLock


class Portalocker(Adapter):
    name, version = "portalocker", version("portalocker")
    # A waiter disconnects a holder that does not answer within `unavailable_timeout`.
    leases = renews = True
    modes = int(version.split(".")[0]) >= 4
    notifies = "on_lost" in inspect.signature(RedisLock).parameters

    def init(self, settings: Settings) -> None:
        self.redis = redis.Redis(
            *settings.address(), health_check_interval=10, decode_responses=True
        )
        self.lease = settings.lease
        self.uses_with = settings.options.get("entry_point") == "with"
        self.locks: dict[str, RedisLock] = {}
        # A lock's thread interrupts the main thread when it fails. `check` reports that instead.
        signal.signal(signal.SIGINT, lambda *_: None)

    def acquire(self, lock: str, wait: float) -> bool:
        more: dict[str, Any] = {"flags": LockFlags.SHARED} if current_call().mode == "read" else {}
        if self.notifies:
            more["on_lost"] = lambda _: lost(lock)
        mine = RedisLock(lock, self.redis, timeout=wait, unavailable_timeout=self.lease, **more)
        try:
            mine.__enter__() if self.uses_with else mine.acquire()
        except AlreadyLocked:
            return False
        self.locks[lock] = mine
        return True

    def check(self, lock: str) -> bool:
        thread = self.locks[lock].thread
        return thread is not None and thread.is_alive()

    def release(self, lock: str) -> bool:
        was_held = self.check(lock)
        mine = self.locks[lock]
        mine.__exit__(None, None, None) if self.uses_with else mine.release()
        return was_held


run(Portalocker())
