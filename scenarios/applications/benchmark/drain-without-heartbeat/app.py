"""A scheduler that runs long tasks, and revives those whose heartbeat has stopped."""

import os
import signal
import threading
import time
import uuid

import psycopg

FIXED = os.environ["FIXED"] == "1"
NAME = f"{os.environ['WORKER_NAME']}-{uuid.uuid4().hex[:6]}"
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)
beats = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)
stopping = False


def stop(*_: object) -> None:
    global stopping
    stopping = True


def housekeeping() -> None:
    try:
        while FIXED or not stopping:
            beats.execute(
                "UPDATE tasks SET heartbeat = now() WHERE owner = %s AND state = 'running'", [NAME]
            )
            beats.execute(
                "UPDATE tasks SET state = 'waiting', owner = NULL"
                " WHERE state = 'running' AND heartbeat < now() - interval '8 s'"
            )
            time.sleep(2)
    except psycopg.Error as error:
        # A task must not continue without its heartbeat.
        print(f"the heartbeat failed: {error}", flush=True)
        os._exit(1)


def run(task: int) -> None:
    time.sleep(20)  # The task's work.
    db.execute(
        "WITH report AS (INSERT INTO reports VALUES (%(task)s, %(name)s))"
        " UPDATE tasks SET state = 'done' WHERE id = %(task)s AND owner = %(name)s",
        {"task": task, "name": NAME},
    )


signal.signal(signal.SIGTERM, stop)
threading.Thread(target=housekeeping, daemon=True).start()
while not stopping:
    row = db.execute(
        "UPDATE tasks SET state = 'running', owner = %s, heartbeat = now() WHERE id ="
        " (SELECT id FROM tasks WHERE state = 'waiting' AND due <= now()"
        " ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id",
        [NAME],
    ).fetchone()
    if row:
        run(row[0])
    else:
        time.sleep(2)
