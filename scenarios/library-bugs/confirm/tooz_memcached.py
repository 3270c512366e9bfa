"""tooz 9.2.0 on memcached: heartbeats keep a dead owner's lock, and one whose release has failed.
A slow release deletes the next owner's key.

Usage: tooz_memcached.py PORT, with a disposable memcached on 127.0.0.1:PORT.
"""

import sys
import time
from unittest.mock import patch

from tooz import coordination


def member(name: bytes, has_heart: bool) -> coordination.CoordinationDriver:
    it = coordination.get_coordinator(f"memcached://127.0.0.1:{sys.argv[1]}?timeout=4", name)
    it.start(start_heart=has_heart)
    return it


paused, dead, late = member(b"a", False), member(b"b", False), member(b"c", False)
unlucky = member(b"d", True)

released = unlucky.get_lock(b"released")
released.acquire()
with patch.object(unlucky.client, "get", side_effect=ConnectionResetError(104, "injected")):
    try:
        released.release()
    except coordination.ToozConnectionError:
        print("one release fails")

former = paused.get_lock(b"taken-over")
former.acquire()
time.sleep(5)
dead.get_lock(b"taken-over").acquire(blocking=False)
paused.heart.start()
time.sleep(12)
for name in (b"taken-over", b"released"):
    is_free = late.get_lock(name).acquire(blocking=False)
    print(f"three leases later, {name.decode()} is", "free" if is_free else "still taken: BUG")


def delete_after_a_pause(key: bytes, noreply: bool) -> bool:
    time.sleep(5)
    assert unlucky.get_lock(b"slow").acquire(blocking=False)
    return delete(key, noreply=noreply)


slow, delete = dead.get_lock(b"slow"), dead.client.delete
slow.acquire()
with patch.object(dead.client, "delete", delete_after_a_pause):
    slow.release()
is_free = late.get_lock(b"slow").acquire(blocking=False)
print("BUG: a slow release deleted the next owner's key" if is_free else "ok")
