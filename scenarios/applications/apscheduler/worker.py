"""Every replica schedules the same job, and a lock is meant to let only one of them do it."""

import os
import time

import psycopg
import redis
from apscheduler.schedulers.blocking import BlockingScheduler

PERIOD = 10
store = redis.Redis.from_url(os.environ["REDIS_URL"])


def issue_statement() -> None:
    period = int(time.time() // PERIOD)
    with store.lock("statement", timeout=3), psycopg.connect(os.environ["DATABASE_URL"]) as db:
        if os.environ["FIXED"] == "1":
            # Unlike the lease, this lock cannot end before the transaction does.
            db.execute("SELECT pg_advisory_xact_lock(%s)", [period])
        if not db.execute("SELECT FROM statements WHERE period = %s", [period]).rowcount:
            time.sleep(0.5)
            db.execute(
                "INSERT INTO statements VALUES (%s, %s)", [period, os.environ["WORKER_NAME"]]
            )


scheduler = BlockingScheduler(timezone="UTC")
scheduler.add_job(issue_statement, "cron", second=f"*/{PERIOD}")
scheduler.start()
