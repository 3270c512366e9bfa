"""python-etcd3 0.12.0: a waiter misses a release between its attempt and its watch.

Usage: etcd3_missed_delete.py PORT, with a disposable etcd on 127.0.0.1:PORT.
The library needs old dependencies, such as protobuf 3.20.3 and tenacity 6.3.1.
"""

import sys
import time

import etcd3

holder, waiter = (etcd3.client("127.0.0.1", int(sys.argv[1])) for _ in range(2))
held = holder.lock("job", ttl=60)
held.acquire()
watch_once = waiter.watch_once


def release_then_watch(key: str, timeout: float) -> object:
    """Stands for a waiter that is slow to start its watch."""
    held.release()
    return watch_once(key, timeout)


waiter.watch_once = release_then_watch
started = time.monotonic()
waiter.lock("job", ttl=60).acquire(timeout=5)
waited = time.monotonic() - started
print(f"BUG: the waiter slept for {waited:.1f} s beside a free lock" if waited > 4 else "ok")
