"""A queue of tracking events whose operations are Lua scripts."""

import os
import random
import sys
import time
from collections.abc import Callable
from typing import Any

import redis
from redis.exceptions import NoScriptError

FIXED = os.environ["FIXED"] == "1"
ENQUEUE = "return redis.call('RPUSH', KEYS[1], redis.call('INCR', KEYS[2]))"
RESERVE = "return redis.call('LPOP', KEYS[1])"
store: Any = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=5)
digests: dict[str, str] = {}


def run_script(script: str, *keys: str) -> object:
    if script not in digests:
        digests[script] = store.script_load(script)
    try:
        return store.evalsha(digests[script], len(keys), *keys)
    except NoScriptError:
        if not FIXED:
            raise
        return store.eval(script, len(keys), *keys)


def repeat(step: Callable[[], object], interval: Callable[[], float]) -> None:
    while True:
        try:
            step()
        except redis.RedisError as error:
            print(f"queue error: {error}", flush=True)
        time.sleep(interval())


def produce() -> None:
    repeat(lambda: run_script(ENQUEUE, "events", "last-event"), lambda: random.uniform(1, 3))


def drain() -> None:
    while run_script(RESERVE, "events"):
        store.incr("processed")


def work() -> None:
    repeat(drain, lambda: 1)


def check() -> None:
    if (waiting := store.llen("events")) > 3:
        sys.exit(f"{waiting} events are waiting")


def progress() -> None:
    print(store.get("processed") or 0)


{f.__name__: f for f in (produce, work, check, progress)}[sys.argv[1]]()
