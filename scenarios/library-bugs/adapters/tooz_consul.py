"""tooz's lock on Consul, with the heartbeat thread on."""

import math
from importlib.metadata import version

import tooz.drivers.consul  # noqa: F401 Loading it here keeps it in the snapshot.
from locklab_adapter import Adapter, Settings, run
from tooz import coordination, locking


class Tooz(Adapter):
    name, version = "tooz", version("tooz")
    leases = renews = True

    def init(self, settings: Settings) -> None:
        url = f"consul://{settings.endpoints[0]}?ttl={math.ceil(settings.lease)}"
        member = f"{settings.client}-{settings.life}".encode()
        self.coordinator = coordination.get_coordinator(url, member)
        self.coordinator.start(start_heart=True)
        self.locks: dict[str, locking.Lock] = {}

    def acquire(self, lock: str, wait: float) -> bool:
        self.locks[lock] = self.coordinator.get_lock(lock.encode())
        return bool(self.locks[lock].acquire(blocking=wait or False))

    def release(self, lock: str) -> bool:
        return bool(self.locks[lock].release())


run(Tooz())
