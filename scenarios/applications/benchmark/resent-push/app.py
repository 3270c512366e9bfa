"""A mail queue that attempts each job at most once."""

import json
import os
import random
import sys
import time
import urllib.request
import uuid
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

FIXED = os.environ["FIXED"] == "1"
PUSH_ONCE = """
if redis.call('SADD', KEYS[2], ARGV[1]) == 1 then
    redis.call('LPUSH', KEYS[1], ARGV[1])
end
"""
# After a connection error or a timeout, the client reconnects and resends the command once.
store: Any = redis.Redis.from_url(
    os.environ["REDIS_URL"], decode_responses=True, socket_timeout=5, retry=Retry(NoBackoff(), 1)
)


def produce() -> None:
    while True:
        job = uuid.uuid4().hex[:12]
        if FIXED:
            store.eval(PUSH_ONCE, 2, "queue", "pushed", job)
        else:
            store.lpush("queue", job)
        time.sleep(random.uniform(1, 3))


def work() -> None:
    while True:
        popped = store.brpop("queue", timeout=2)
        if not popped:
            continue
        body = json.dumps({"job": popped[1]}).encode()
        request = urllib.request.Request(
            os.environ["MAIL_URL"] + "/send", body, {"Content-Type": "application/json"}
        )
        try:
            urllib.request.urlopen(request, timeout=10).close()
        except OSError as error:
            print(f"job {popped[1]} failed: {error}", flush=True)
        else:
            store.incr("processed")


def progress() -> None:
    print(store.get("processed") or 0)


{f.__name__: f for f in (produce, work, progress)}[sys.argv[1]]()
