"""Serves requests that change the roles of an organization's members."""

import os
import random
import time

import psycopg

FIXED = os.environ["FIXED"] == "1"
db = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True, keepalives_idle=10)
db.execute("SET idle_in_transaction_session_timeout = '20s'")


def change_role(organization: int, name: str) -> None:
    """Promote a member, or demote an owner who is not the last one."""
    with db.transaction():
        if FIXED:
            db.execute("SELECT pg_advisory_xact_lock(%s)", [organization])
        [(role,)] = db.execute(
            "SELECT role FROM members WHERE organization = %s AND name = %s", [organization, name]
        )
        if role == "owner":
            [(owners,)] = db.execute(
                "SELECT count(*) FROM members WHERE organization = %s AND role = 'owner'",
                [organization],
            )
            if owners <= 1:
                print(f"{name} is the last owner", flush=True)
                return
        db.execute(
            "UPDATE members SET role = %s WHERE organization = %s AND name = %s",
            ["member" if role == "owner" else "owner", organization, name],
        )


while True:
    time.sleep(random.uniform(1, 3))
    change_role(1, random.choice(["ada", "ben", "cleo"]))
