"""redis-py's Lock on Redis Cluster."""

import redis
from locklab_adapter import Adapter, Refused, Settings, run
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import LockNotOwnedError
from redis.lock import Lock


class RedisPyCluster(Adapter):
    name, version, leases = "redis-py RedisCluster", redis.__version__, True

    def init(self, settings: Settings) -> None:
        nodes = [ClusterNode(*settings.address(number)) for number in range(len(settings.endpoints))]
        self.redis = RedisCluster(startup_nodes=nodes, socket_timeout=0.3, socket_connect_timeout=0.3)
        self.lease = settings.lease
        self.locks: dict[str, Lock] = {}

    def acquire(self, lock: str, wait: float) -> None:
        mine = self.redis.lock(lock, timeout=self.lease, blocking_timeout=wait, sleep=self.lease / 100)
        if not mine.acquire():
            # The client repeats commands, and a repeated SET NX fails if its first copy took effect.
            raise Refused(definite=False)
        self.locks[lock] = mine

    def check(self, lock: str) -> bool:
        return self.locks[lock].owned()

    def release(self, lock: str) -> bool | None:
        try:
            self.locks.pop(lock).release()
        except LockNotOwnedError:
            return None
        return True


run(RedisPyCluster())
