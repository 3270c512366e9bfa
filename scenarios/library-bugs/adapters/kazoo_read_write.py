"""kazoo's ReadLock and WriteLock."""

import logging

import kazoo.version
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import LockTimeout
from locklab_adapter import Adapter, Refused, Settings, current_call, lost, run, suspect

logging.disable(logging.CRITICAL)


class ReadWrite(Adapter):
    name, version = "kazoo", kazoo.version.__version__
    renews = notifies = fair = modes = True

    def init(self, settings: Settings) -> None:
        self.locks = {}
        self.client = KazooClient(",".join(settings.endpoints), timeout=settings.lease)
        self.client.add_listener(self.state_changed)
        self.client.start(20)
        self.client.ensure_path("/locks")

    def state_changed(self, state: str) -> None:
        for lock in list(self.locks):
            if state == KazooState.LOST:
                lost(lock)
            elif state == KazooState.SUSPENDED:
                suspect(lock)

    def acquire(self, lock: str, wait: float) -> None:
        kind = self.client.ReadLock if current_call().mode == "read" else self.client.WriteLock
        mine = kind("/locks/" + lock)
        try:
            if not mine.acquire(timeout=wait):
                raise Refused(definite=True)
        except LockTimeout as error:
            raise Refused(definite=True) from error
        self.locks[lock] = mine

    def check(self, lock: str) -> bool | None:
        return {KazooState.CONNECTED: True, KazooState.LOST: False}.get(self.client.state)

    def release(self, lock: str) -> None:
        # The library does not report whether the lock was still held.
        self.locks[lock].release()


run(ReadWrite())
