"""kazoo's Lock recipe. With `cautious`, a connection that is in doubt counts as a lost lock."""

import logging

import kazoo
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import LockTimeout
from kazoo.retry import KazooRetry
from locklab_adapter import Adapter, Granted, Refused, lost, run, suspect

logging.disable(logging.CRITICAL)


class Kazoo(Adapter):
    name, version = "kazoo", kazoo.__version__
    leases = renews = tokens = True

    def init(self, settings):
        self.locks, self.cautious = {}, settings.options.get("cautious", False)
        self.plain = settings.options.get("plain")
        self.tokens = not self.plain
        timeouts = {} if settings.options.get("defaults") else {"timeout": settings.lease}
        self.client = KazooClient(",".join(settings.endpoints), **timeouts)
        if not self.plain:
            self.client.add_listener(self.changed)
        self.client.start(20)
        # As any user of the library would, where the first connection may be lost.
        KazooRetry(max_tries=20)(self.client.ensure_path, "/locks")

    def changed(self, state):
        for lock in list(self.locks):
            if state == KazooState.LOST or (state == KazooState.SUSPENDED and self.cautious):
                lost(lock)
            elif state == KazooState.SUSPENDED:
                suspect(lock)

    def acquire(self, lock, wait):
        mine = self.client.Lock("/locks/" + lock)
        try:
            if not mine.acquire(timeout=wait):
                raise Refused(definite=True)
        except LockTimeout as error:
            raise Refused(definite=True) from error
        self.locks[lock] = mine
        # The number of the node in the line: it grows with every one that asks.
        return Granted(token=int(mine.node[-10:]) if self.tokens else None)

    def check(self, lock):
        if self.plain:
            return True
        if self.client.state == KazooState.LOST or not self.locks[lock].is_acquired:
            return False
        return True if self.client.state == KazooState.CONNECTED else None

    def release(self, lock):
        mine = self.locks[lock]
        # The library says that it was released, whether its place in the line was still there or not.
        try:
            return self.client.exists(f"{mine.path}/{mine.node}") is not None
        finally:
            mine.release()


run(Kazoo())
