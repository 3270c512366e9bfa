"""A prepaid account whose card is billed when its balance is low."""

import json
import os
import random
import sys
import time
import urllib.request
import uuid
from typing import Any

import redis

FIXED = os.environ["FIXED"] == "1"
PAYMENTS = os.environ["PAYMENTS_URL"]
THRESHOLD, AMOUNT = 10, 20
CREDIT_ONCE = """
if redis.call('GET', KEYS[2]) == ARGV[1] then
    redis.call('INCRBY', KEYS[1], ARGV[2])
    redis.call('INCR', KEYS[2])
end
"""
store: Any = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=5)


def setup() -> None:
    store.mset({"balance": AMOUNT, "recharges": 0})


def use() -> None:
    while True:
        store.decrby("balance", 5)
        time.sleep(random.uniform(1, 3))


def recharge() -> None:
    balance, recharges = store.mget("balance", "recharges")
    if int(balance) >= THRESHOLD:
        return
    key = f"recharge-{recharges}" if FIXED else uuid.uuid4().hex
    body = json.dumps({"key": key, "amount": AMOUNT}).encode()
    request = urllib.request.Request(
        f"{PAYMENTS}/charge", body, {"Content-Type": "application/json"}
    )
    urllib.request.urlopen(request, timeout=10).close()
    if FIXED:
        store.eval(CREDIT_ONCE, 2, "balance", "recharges", recharges, AMOUNT)
    else:
        store.pipeline().incrby("balance", AMOUNT).incr("recharges").execute()


def bill() -> None:
    while True:
        try:
            recharge()
        except (redis.RedisError, OSError) as error:
            print(f"the recharge failed: {error}", flush=True)
        time.sleep(2)


def check() -> None:
    with urllib.request.urlopen(f"{PAYMENTS}/_requests", timeout=10) as reply:
        payments = {json.loads(request["body"])["key"] for request in json.load(reply)}
    credits = int(store.get("recharges"))
    if len(payments) != credits:
        sys.exit(f"the card was billed {len(payments)} times for {credits} credits")


def progress() -> None:
    print(store.get("recharges"))


{f.__name__: f for f in (setup, use, bill, check, progress)}[sys.argv[1]]()
