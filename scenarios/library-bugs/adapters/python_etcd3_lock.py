"""python-etcd3's Lock, which its holder refreshes on request."""

import math
from importlib.metadata import version

import etcd3
from locklab_adapter import Adapter, Settings, run


class PythonEtcd3(Adapter):
    name, version = "python-etcd3", version("etcd3")
    leases = extends = True

    def init(self, settings: Settings) -> None:
        self.etcd = etcd3.client(*settings.address(), timeout=settings.lease)
        self.lease = math.ceil(settings.lease)
        self.locks: dict[str, etcd3.Lock] = {}

    def acquire(self, lock: str, wait: float) -> bool:
        self.locks[lock] = self.etcd.lock(lock, ttl=self.lease)
        return bool(self.locks[lock].acquire(timeout=wait))

    def check(self, lock: str) -> bool:
        return bool(self.locks[lock].is_acquired())

    def extend(self, lock: str) -> bool:
        return all(response.TTL > 0 for response in self.locks[lock].refresh())

    def release(self, lock: str) -> bool:
        return bool(self.locks.pop(lock).release())


run(PythonEtcd3())
