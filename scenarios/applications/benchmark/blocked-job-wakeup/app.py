"""A job queue that runs at most one job of each account at a time."""

import os
import random
import sys
import time

import psycopg

FIXED = os.environ["FIXED"] == "1"
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)
db.execute("SET idle_in_transaction_session_timeout = '20s'")


def take_permit(account: int) -> bool:
    lock = " FOR UPDATE" if FIXED else ""
    row = db.execute(
        "SELECT permits FROM semaphores WHERE account = %s" + lock, [account]
    ).fetchone()
    if row is None:
        db.execute("INSERT INTO semaphores VALUES (%s, 0)", [account])
        return True
    if row[0] == 0:
        return False
    taken = db.execute(
        "UPDATE semaphores SET permits = permits - 1 WHERE account = %s AND permits > 0", [account]
    )
    return taken.rowcount == 1


def produce() -> None:
    """Enqueue one job. Each account gets two consecutive jobs."""
    with db.transaction():
        [(job,)] = db.execute("SELECT nextval('job_ids')")
        account = job // 2
        state = "ready" if take_permit(account) else "blocked"
        db.execute("INSERT INTO jobs VALUES (%s, %s, %s)", [job, account, state])
    time.sleep(random.uniform(1, 3))


def finish(job: int, account: int) -> None:
    db.execute("UPDATE jobs SET state = 'done' WHERE id = %s", [job])
    db.execute("UPDATE semaphores SET permits = permits + 1 WHERE account = %s", [account])
    blocked = db.execute(
        "SELECT id FROM jobs WHERE account = %s AND state = 'blocked' ORDER BY id LIMIT 1",
        [account],
    ).fetchone()
    if blocked and take_permit(account):
        db.execute("UPDATE jobs SET state = 'ready' WHERE id = %s", blocked)


def work() -> None:
    with db.transaction():
        row = db.execute(
            "SELECT id, account FROM jobs WHERE state = 'ready'"
            " ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
        ).fetchone()
        if row:
            time.sleep(random.uniform(0.5, 2.5))  # The job's work.
            finish(*row)
    if not row:
        time.sleep(1)


step = {"produce": produce, "work": work}[sys.argv[1]]
while True:
    step()
