import os
import random
import time

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
FIXED = os.environ["FIXED"] == "1"
while True:
    time.sleep(random.uniform(1, 3))
    if random.random() < 0.3:
        store.incrby("balance", 10)
    elif FIXED:
        store.eval(
            "if tonumber(redis.call('get', KEYS[1])) >= 100 then redis.call('decrby', KEYS[1], 100) end",
            1,
            "balance",
        )
    elif int(store.get("balance") or 0) >= 100:
        store.decrby("balance", 100)
