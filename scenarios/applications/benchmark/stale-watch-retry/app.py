"""A job queue in which a job can depend on another."""

import os
import random
import sys
import time
import uuid
from typing import Any

import redis

FIXED = os.environ["FIXED"] == "1"
store: Any = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=10)


def enqueue(parent: str | None = None) -> str:
    job, status = uuid.uuid4().hex[:12], "queued"
    while parent:
        if FIXED:
            status = "queued"
        with store.pipeline() as pipe:
            try:
                pipe.watch(f"status:{parent}")
                if pipe.get(f"status:{parent}") != "finished":
                    status = "deferred"
                    pipe.multi()
                    pipe.set(f"status:{job}", status).sadd(f"dependents:{parent}", job).execute()
                break
            except redis.WatchError:
                continue
    if status != "deferred":
        store.pipeline().set(f"status:{job}", status).xadd("queue", {"job": job}).execute()
    return job


def produce() -> None:
    while True:
        export = enqueue()
        notice = enqueue(parent=export)
        store.sadd("accepted", export, notice)
        time.sleep(random.uniform(1, 3))


def finish(entry: str, job: str) -> None:
    def commit(pipe: redis.client.Pipeline) -> None:
        dependents: Any = pipe.smembers(f"dependents:{job}")
        pipe.multi()
        for child in dependents:
            pipe.set(f"status:{child}", "queued")
            pipe.xadd("queue", {"job": child})
        pipe.delete(f"dependents:{job}")
        pipe.set(f"status:{job}", "finished")
        pipe.sadd("finished", job)
        pipe.xack("queue", "workers", entry)

    store.transaction(commit, f"dependents:{job}")


def work() -> None:
    name = os.environ["WORKER_NAME"]
    while True:
        entries = store.xautoclaim("queue", "workers", name, 20_000, count=1)[1]
        if not entries:
            reply = store.xreadgroup("workers", name, {"queue": ">"}, count=1, block=5000)
            entries = reply[0][1] if reply else []
        for entry, fields in entries:
            time.sleep(random.uniform(0.05, 0.3))  # The job's work.
            finish(entry, fields["job"])


def check() -> None:
    if unfinished := store.sdiff("accepted", "finished"):
        sys.exit(f"accepted jobs have not finished: {sorted(unfinished)}")


def setup() -> None:
    store.xgroup_create("queue", "workers", mkstream=True)


def progress() -> None:
    print(store.scard("finished"))


{f.__name__: f for f in (setup, produce, work, check, progress)}[sys.argv[1]]()
