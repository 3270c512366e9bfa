"""Workflow executions that are stored in PostgreSQL and queued in Redis."""

import os
import random
import sys
import time
from typing import Any

import psycopg
import redis

FIXED = os.environ["FIXED"] == "1"
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)
store: Any = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=10)


def setup() -> None:
    db.execute(
        "CREATE TABLE executions (id bigserial PRIMARY KEY, input text,"
        " queued boolean DEFAULT false, finished boolean DEFAULT false)"
    )
    store.xgroup_create("queue", "workers", mkstream=True)


def enqueue(execution: int) -> None:
    store.xadd("queue", {"execution": execution})
    db.execute("UPDATE executions SET queued = true WHERE id = %s", [execution])


def produce() -> None:
    while True:
        with db.transaction():
            [(execution,)] = db.execute(
                "INSERT INTO executions (input) VALUES ('webhook') RETURNING id"
            )
            if not FIXED:
                enqueue(execution)
        if FIXED:
            for (execution,) in db.execute("SELECT id FROM executions WHERE NOT queued"):
                enqueue(execution)
        time.sleep(random.uniform(1, 3))


def run(execution: int) -> None:
    if db.execute("SELECT input FROM executions WHERE id = %s", [execution]).fetchone() is None:
        print(f"execution {execution} does not exist", flush=True)
        return
    time.sleep(random.uniform(0.05, 0.3))  # The workflow's work.
    db.execute("UPDATE executions SET finished = true WHERE id = %s", [execution])


def work() -> None:
    name = os.environ["WORKER_NAME"]
    while True:
        entries = store.xautoclaim("queue", "workers", name, 20_000, count=1)[1]
        if not entries:
            reply = store.xreadgroup("workers", name, {"queue": ">"}, count=1, block=5000)
            entries = reply[0][1] if reply else []
        for entry, fields in entries:
            run(int(fields["execution"]))
            store.xack("queue", "workers", entry)


{f.__name__: f for f in (setup, produce, work)}[sys.argv[1]]()
