"""A reentrant lock for the threads of a process. One watchdog renews all holds.

Threads queue at a local gate, so that only one of them polls the server.
"""

import math
import os
import threading
import time

from fixed import FREE, RENEW, TAKE
from locklab_adapter import Adapter, Settings
from server import Server

#: How often a release may pass the lock to a waiting thread, and the leases that a hold may last.
MAX_HANDOFFS, MAX_LEASES = 0, math.inf


class Lease:
    def __init__(self, value: str, until: float) -> None:
        self.value, self.until = value, until
        self.since, self.handoffs = time.monotonic(), 0

    def is_valid(self) -> bool:
        return time.monotonic() < self.until


class Gate:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.thread: int | None = None
        self.depth = self.waiters = 0
        self.passed: Lease | None = None


class Threads(Adapter):
    name, version = "seeded-threads", "1"
    renews = reentrant = concurrent = True

    def init(self, settings: Settings) -> None:
        self.lease, self.trusted = settings.lease, settings.lease * 0.9
        self.redis = Server(settings.address(), settings.lease / 5)
        self.mutex, self.process = threading.Lock(), os.urandom(6).hex()
        self.gates: dict[str, Gate] = {}
        self.leases_held: dict[str, Lease] = {}
        threading.Thread(target=self.watchdog, daemon=True).start()

    def call(self, script: str, lock: str, value: str) -> bool:
        return self.redis.run(script, [lock], value, round(self.lease * 1000)) > 0

    def acquire(self, lock: str, wait: float) -> bool:
        give_up, gate = time.monotonic() + wait, self.gates.setdefault(lock, Gate())
        if gate.thread == threading.get_ident():
            if not self.check(lock):
                raise TimeoutError("the lock was lost")
            gate.depth += 1
            return True
        with self.mutex:
            gate.waiters += 1
        has_entered = gate.lock.acquire(timeout=wait)
        with self.mutex:
            gate.waiters -= 1
            if not has_entered and not (gate.passed and gate.lock.acquire(False)):
                return False
            lease, gate.passed = gate.passed, None
        try:
            lease = lease if lease and lease.is_valid() else self.take(lock, give_up)
        except OSError:
            gate.lock.release()
            raise
        if lease is None:
            gate.lock.release()
            return False
        gate.thread, gate.depth = threading.get_ident(), 1
        self.leases_held[lock] = lease
        return True

    def take(self, lock: str, give_up: float) -> Lease | None:
        value = os.urandom(6).hex()
        while True:
            lease = Lease(value, time.monotonic() + self.trusted)
            if self.call(TAKE, lock, value):
                if lease.is_valid():
                    return lease
            elif time.monotonic() >= give_up:
                return None
            time.sleep(max(0, min(self.lease / 20, give_up - time.monotonic())))

    def check(self, lock: str) -> bool:
        lease = self.leases_held.get(lock)
        return lease is not None and lease.is_valid()

    def release(self, lock: str) -> bool:
        gate = self.gates[lock]
        gate.depth -= 1
        if gate.depth:
            return self.check(lock)
        with self.mutex:
            gate.thread, lease = None, self.leases_held[lock]
            if gate.waiters and lease.is_valid() and lease.handoffs < MAX_HANDOFFS:
                lease.handoffs += 1
                gate.passed = lease
                gate.lock.release()
                return True
        del self.leases_held[lock]
        try:
            return self.call(FREE, lock, lease.value)
        finally:
            gate.lock.release()  # The next thread may now ask the server.

    def watchdog(self) -> None:
        while True:
            time.sleep(self.lease / 5)
            for lock, lease in dict(self.leases_held).items():
                began = time.monotonic()
                if not lease.is_valid() or began - lease.since > MAX_LEASES * self.lease:
                    continue
                try:
                    is_renewed = self.call(RENEW, lock, lease.value)
                except OSError:
                    continue
                lease.until = began + self.trusted if is_renewed and lease.is_valid() else 0
