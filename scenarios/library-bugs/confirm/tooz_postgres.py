"""tooz 9.2.0 on PostgreSQL: a second thread's timeout frees the lock, and names share keys.

Usage: tooz_postgres.py PORT, with a disposable PostgreSQL on 127.0.0.1:PORT that trusts `postgres`.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor

from tooz import coordination

URL = f"postgresql://postgres@127.0.0.1:{sys.argv[1]}/postgres"
holder, other = (coordination.get_coordinator(URL, name) for name in (b"a", b"b"))
holder.start()
other.start()

shared, contender = holder.get_lock(b"job"), other.get_lock(b"job")
assert shared.acquire() and not contender.acquire(blocking=False)
ThreadPoolExecutor().submit(shared.acquire, blocking=0.2).exception()
time.sleep(0.5)
has_two_holders = shared.acquired and contender.acquire(blocking=False)
print("BUG: two members hold the lock after a thread's timeout" if has_two_holders else "ok")

with holder.get_lock(b"volume-96"):
    is_free = other.get_lock(b"volume-270").acquire(blocking=False)
print("ok" if is_free else "BUG: volume-96 blocks volume-270")
