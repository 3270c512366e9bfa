import os
import time

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"])


def export(report: int) -> None:
    time.sleep(1)
    store.sadd("exported", report)
