"""Transfers between accounts, through a database layer that retries after deadlocks."""

import os
import random
import sys
import time
from urllib.parse import urlsplit

import pymysql

FIXED = os.environ["FIXED"] == "1"
DEADLOCK = 1213
url = urlsplit(os.environ["DATABASE_URL"])
db = pymysql.connect(
    host=url.hostname,
    port=url.port or 3306,
    user=url.username,
    database=url.path[1:],
    autocommit=True,
    read_timeout=60,
    init_command="SET idle_transaction_timeout = 20",
)


def query(statement: str, *values: int) -> None:
    retries = 0 if FIXED else 2
    while True:
        try:
            db.cursor().execute(statement, values)
            return
        except pymysql.OperationalError as error:
            if error.args[0] != DEADLOCK or retries == 0:
                raise
            retries -= 1
            time.sleep(0.05)


def transfer(source: int, target: int, amount: int) -> None:
    while True:
        try:
            db.begin()
            query("UPDATE accounts SET balance = balance - %s WHERE id = %s", amount, source)
            query("UPDATE accounts SET balance = balance + %s WHERE id = %s", amount, target)
            db.commit()
            return
        except pymysql.OperationalError as error:
            if error.args[0] != DEADLOCK:
                raise
            db.rollback()


def setup() -> None:
    query("CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL) ENGINE = InnoDB")
    query("INSERT INTO accounts VALUES (1, 1000), (2, 1000), (3, 1000)")


def work() -> None:
    while True:
        time.sleep(random.uniform(1, 3))
        source, target = random.sample([1, 2, 3], 2)
        transfer(source, target, random.randint(1, 20))


{"setup": setup, "work": work}[sys.argv[1]]()
