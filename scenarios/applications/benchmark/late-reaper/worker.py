import os
import time
import urllib.request

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
FIXED = os.environ["FIXED"] == "1"
claim = store.register_script("""
local job = redis.call('zrangebyscore', KEYS[1], 0, ARGV[1], 'limit', 0, 1)[1]
if job then redis.call('zadd', KEYS[1], ARGV[2], job) end
return job""")
while True:
    if job := claim(["jobs"], [time.time(), time.time() + 900]):
        if not FIXED or store.sadd("attempted", job):
            urllib.request.urlopen(os.environ["PAYMENTS_URL"], f"order={job}".encode(), timeout=10)
        store.zrem("jobs", job)
    time.sleep(2)
