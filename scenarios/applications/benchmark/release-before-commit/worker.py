import os
import random
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pymysql

db = pymysql.connect(
    host="mariadb", user="root", database="mysql", autocommit=True, read_timeout=30
)
cursor = db.cursor()
if sys.argv[1:] == ["setup"]:
    cursor.execute("CREATE TABLE invoices (id serial, tenant int, number int) ENGINE=InnoDB")
    sys.exit()


@contextmanager
def transaction() -> Iterator[None]:
    db.begin()
    try:
        yield
    except TimeoutError:
        db.rollback()
        raise
    db.commit()


@contextmanager
def lock(name: str) -> Iterator[None]:
    cursor.execute("SELECT GET_LOCK(%s, 3)", [name])
    if cursor.fetchone()[0] != 1:
        raise TimeoutError(name)
    yield
    cursor.execute("SELECT RELEASE_LOCK(%s)", [name])


while True:
    time.sleep(random.expovariate(1 / 2))
    tenant = random.randint(1, 5)
    outer, inner = transaction(), lock(f"invoices.{tenant}")
    if os.environ["FIXED"] == "1":
        outer, inner = inner, outer
    try:
        with outer, inner:
            cursor.execute(
                "SELECT coalesce(max(number), 0) + 1 FROM invoices WHERE tenant = %s", [tenant]
            )
            cursor.execute(
                "INSERT INTO invoices (tenant, number) VALUES (%s, %s)",
                [tenant, cursor.fetchone()[0]],
            )
    except TimeoutError as busy:
        print("busy:", busy, flush=True)
