import os
from contextlib import closing

import psycopg2
from flask import Flask
from waitress import serve

app = Flask(__name__)
FIXED = os.environ["FIXED"] == "1"


def connect() -> closing[psycopg2.extensions.connection]:
    db = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=5)
    db.autocommit = True
    return closing(db)


with connect() as db, db.cursor() as cursor:
    print("waiting for the migration lock", flush=True)
    if FIXED:
        cursor.execute(
            "BEGIN; SET LOCAL idle_in_transaction_session_timeout = '20s'; SELECT pg_advisory_xact_lock(1000)"
        )
    else:
        cursor.execute("SELECT pg_advisory_lock(1000)")
    cursor.execute("SELECT version FROM migrations")
    if not cursor.fetchall():
        cursor.execute("ALTER TABLE logins ADD name text; INSERT INTO migrations VALUES (1)")
    cursor.execute("COMMIT" if FIXED else "SELECT pg_advisory_unlock(1000)")


@app.get("/health")
def health() -> dict[str, str]:
    return {}


@app.post("/login")
def login() -> dict[str, str]:
    with connect() as db:
        db.cursor().execute("INSERT INTO logins (name) VALUES ('user')")
    return {}


serve(app, port=3000)
