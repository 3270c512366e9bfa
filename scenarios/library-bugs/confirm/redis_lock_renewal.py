"""python-redis-lock 4.0.1 on redis-py 8.2.1: one error ends renewal, and the holder is not told.

Usage: redis_lock_renewal.py PORT, with a disposable Redis on 127.0.0.1:PORT.
"""

import sys
import time

from redis import Redis
from redis_lock import Lock

client = Redis("127.0.0.1", int(sys.argv[1]))
holder = Lock(client, "job", expire=6, auto_renewal=True)
holder.acquire()

# Redis refuses writes during the first renewal, and recovers 1.5 s before the lock expires.
client.config_set("min-replicas-to-write", 1)
time.sleep(4.5)
client.config_set("min-replicas-to-write", 0)
assert holder.locked()

time.sleep(3)
is_free = Lock(client, "job", expire=1).acquire(blocking=False)
print("BUG: renewal has ended, and another client holds the lock" if is_free else "ok")
