"""Copies an account's repositories from a code host into a table."""

import os
import random
import sys
import time

import psycopg

FIXED = os.environ["FIXED"] == "1"
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)


def setup() -> None:
    db.execute(
        "CREATE TABLE repositories"
        " (id bigserial PRIMARY KEY, account text, name text, syncs int DEFAULT 0)"
    )
    if FIXED:
        db.execute("CREATE UNIQUE INDEX ON repositories (account, name)")


def newest_repository() -> str:
    """Stand in for the code host, where a repository appears every ten seconds."""
    return f"project-{int(time.time() // 10)}"


def get_or_create(account: str, name: str) -> int:
    conflict = " ON CONFLICT DO NOTHING" if FIXED else ""
    while True:
        row = db.execute(
            "SELECT id FROM repositories WHERE account = %s AND name = %s", [account, name]
        ).fetchone()
        if row is None:
            row = db.execute(
                f"INSERT INTO repositories (account, name) VALUES (%s, %s){conflict} RETURNING id",
                [account, name],
            ).fetchone()
        if row is not None:
            return int(row[0])


def work() -> None:
    while True:
        time.sleep(random.uniform(2, 4))
        repository = get_or_create("acme", newest_repository())
        db.execute("UPDATE repositories SET syncs = syncs + 1 WHERE id = %s", [repository])


{"setup": setup, "work": work}[sys.argv[1]]()
