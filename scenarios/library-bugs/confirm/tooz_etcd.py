"""tooz 9.2.0 on etcd3gw 2.8.0: heartbeats renew the wrong lease, an expired one, or a released one.

Usage: tooz_etcd.py PORT, with a disposable etcd on 127.0.0.1:PORT.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from unittest.mock import patch

from etcd3gw.exceptions import ConnectionFailedError
from tooz import coordination


def member(name: bytes, has_heart: bool) -> coordination.CoordinationDriver:
    url = f"etcd3+http://127.0.0.1:{sys.argv[1]}?timeout=3&api_version=v3"
    it = coordination.get_coordinator(url, name)
    it.start(start_heart=has_heart)
    return it


def is_free(name: bytes) -> bool:
    return other.get_lock(name).acquire(blocking=False)


holder, paused, other = member(b"a", True), member(b"b", False), member(b"c", False)
expired = paused.get_lock(b"expired")
control, shared, released = map(holder.get_lock, (b"control", b"shared", b"released"))
assert all(lock.acquire(blocking=False) for lock in (expired, control, shared, released))

assert not ThreadPoolExecutor().submit(shared.acquire, blocking=False).result()
failure = patch.object(holder.client, "transaction", side_effect=ConnectionFailedError("injected"))
with failure, suppress(coordination.ToozConnectionError):
    released.release()

time.sleep(10)
assert not is_free(b"control") and is_free(b"expired")
print("BUG: heartbeat() is true for an expired lease" if expired.heartbeat() else "ok")
print("BUG: a second thread's attempt cost the holder its lock" if is_free(b"shared") else "ok")
print("ok" if is_free(b"released") else "BUG: still taken three leases after a failed release")
