"""An advisory lock whose client creates a table when it starts."""

import time

import psycopg
from locklab_adapter import Adapter, Settings, run


class SchemaRace(Adapter):
    name, version = "schema-race", "1"

    def init(self, settings: Settings) -> None:
        host, port = settings.address()
        self.database = psycopg.connect(host=host, port=port, user="postgres", autocommit=True)
        with self.database.transaction():
            self.database.execute("CREATE TABLE IF NOT EXISTS jobs (name text PRIMARY KEY)")

    def call(self, function: str, lock: str) -> bool:
        return self.database.execute(f"SELECT {function}(hashtext(%s))", [lock]).fetchone()[0]

    def acquire(self, lock: str, wait: float) -> bool:
        deadline = time.monotonic() + wait
        while not self.call("pg_try_advisory_lock", lock):
            if time.monotonic() >= deadline:
                return False
            time.sleep(0.05)
        return True

    def check(self, lock: str) -> bool:
        return self.database.execute("SELECT true").fetchone()[0]

    def release(self, lock: str) -> bool:
        return self.call("pg_advisory_unlock", lock)


run(SchemaRace())
