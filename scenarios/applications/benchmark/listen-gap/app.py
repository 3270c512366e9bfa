"""Workflows that each wait for one message, and are woken by a notification."""

import os
import queue
import random
import sys
import threading
import time

import psycopg
from psycopg.rows import TupleRow

FIXED = os.environ["FIXED"] == "1"


def connect() -> psycopg.Connection[TupleRow]:
    return psycopg.connect(
        os.environ["DATABASE_URL"], autocommit=True, connect_timeout=5, keepalives_idle=10
    )


def setup() -> None:
    connect().execute(
        "CREATE TABLE messages (workflow bigserial PRIMARY KEY, received boolean DEFAULT false)"
    )


def send() -> None:
    db = connect()
    while True:
        with db.transaction():
            [(workflow,)] = db.execute("INSERT INTO messages DEFAULT VALUES RETURNING workflow")
            db.execute("SELECT pg_notify('messages', %s)", [str(workflow)])
        time.sleep(random.uniform(1, 3))


def listen(woken: queue.Queue[int]) -> None:
    recovered = False
    while True:
        try:
            with connect() as db:
                db.execute("LISTEN messages")
                if FIXED or not recovered:
                    for (workflow,) in db.execute(
                        "SELECT workflow FROM messages WHERE NOT received"
                    ):
                        woken.put(workflow)
                    recovered = True
                for notification in db.notifies():
                    woken.put(int(notification.payload))
        except psycopg.Error as error:
            print(f"the listener failed: {error}", flush=True)
            time.sleep(1)


def execute() -> None:
    woken: queue.Queue[int] = queue.Queue()
    threading.Thread(target=listen, args=[woken], daemon=True).start()
    db = connect()
    while True:
        workflow = woken.get()
        while True:
            try:
                if db.closed:
                    db = connect()
                db.execute("UPDATE messages SET received = true WHERE workflow = %s", [workflow])
                break
            except psycopg.OperationalError as error:
                print(f"workflow {workflow} will retry: {error}", flush=True)
                time.sleep(1)


{f.__name__: f for f in (setup, send, execute)}[sys.argv[1]]()
