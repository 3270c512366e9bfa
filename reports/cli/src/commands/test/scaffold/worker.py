"""Counts jobs under a lock. A worker that outlives its lock overwrites another's update."""

import os
import time

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"])
while True:
    with store.lock("job", timeout=2), store.pipeline() as transaction:
        if os.environ["CONDITIONAL"] == "1":
            transaction.watch("counter")
        count = int(store.get("counter") or 0)
        time.sleep(0.5)
        transaction.multi()
        transaction.set("counter", count + 1).rpush("jobs", count + 1).execute()
    time.sleep(0.2)
