"""Subscribers of a Redis stream that take over the messages of dead consumers."""

import os
import random
import sys
import time
import uuid
from typing import Any

import redis

FIXED = os.environ["FIXED"] == "1"
MAX_IDLE_MS = 10_000
store: Any = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=10)


def setup() -> None:
    store.xgroup_create("events", "shipping", mkstream=True)


def publish() -> None:
    """Publish one message for each item of an order."""
    while True:
        pipe = store.pipeline()
        for item in range(3):
            pipe.xadd("events", {"item": item})
        pipe.execute()
        time.sleep(random.uniform(2, 4))


def handle(entry: str) -> None:
    time.sleep(random.uniform(0.05, 0.3))  # The handler's work.
    store.sadd("handled", entry)
    store.xack("events", "shipping", entry)


def take_over(name: str) -> None:
    for pending in store.xpending_range("events", "shipping", "-", "+", 100, idle=MAX_IDLE_MS):
        entry, owner = pending["message_id"], pending["consumer"]
        if store.xclaim("events", "shipping", name, MAX_IDLE_MS, [entry]):
            if not FIXED and owner != name:
                store.xgroup_delconsumer("events", "shipping", owner)
            handle(entry)


def subscribe() -> None:
    name = uuid.uuid4().hex[:12]
    while True:
        take_over(name)
        for _, entries in store.xreadgroup("shipping", name, {"events": ">"}, 10, 5000) or []:
            for entry, _ in entries:
                handle(entry)


def check() -> None:
    entries, handled = store.pipeline().xrange("events").smembers("handled").execute()
    if missing := [entry for entry, _ in entries if entry not in handled]:
        sys.exit(f"messages have not been handled: {missing}")


def progress() -> None:
    print(store.scard("handled"))


{f.__name__: f for f in (setup, publish, subscribe, check, progress)}[sys.argv[1]]()
