import http.client
import os
import threading
import time

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
FIXED = os.environ["FIXED"] == "1"
running = threading.Lock()


def sync() -> None:
    if not running.acquire(blocking=False):
        return
    try:
        crm = http.client.HTTPConnection("crm", timeout=5)
        crm.request("POST", "/contacts", "{}")
        if crm.getresponse().status == 200:
            store.incr("synced")
        elif not FIXED:
            return
    except (OSError, http.client.HTTPException, redis.RedisError) as error:
        print(error, flush=True)
    running.release()


while True:
    threading.Thread(target=sync).start()
    time.sleep(5)
