"""tooz's lock on memcached."""

from importlib.metadata import version

import tooz.drivers.memcached  # noqa: F401 Loading it here keeps it in the snapshot.
from locklab_adapter import Adapter, Settings, run
from tooz import coordination, locking


class Tooz(Adapter):
    name, version = "tooz", version("tooz")
    leases = renews = True

    def init(self, settings: Settings) -> None:
        url = f"memcached://{settings.endpoints[0]}?timeout={max(round(settings.lease), 1)}"
        self.coordinator = coordination.get_coordinator(url, f"{settings.client}-{settings.life}".encode())
        self.coordinator.start(start_heart=True)
        self.locks: dict[str, locking.Lock] = {}

    def acquire(self, lock: str, wait: float) -> bool:
        self.locks[lock] = self.coordinator.get_lock(lock.encode())
        # tooz documents a number of seconds here, but its annotation allows only a boolean.
        return bool(self.locks[lock].acquire(blocking=wait or False))  # type: ignore[arg-type]

    def check(self, lock: str) -> bool:
        return bool(self.locks[lock].is_still_owner())

    def release(self, lock: str) -> bool:
        return bool(self.locks[lock].release())


run(Tooz())
