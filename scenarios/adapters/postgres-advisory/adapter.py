"""PostgreSQL's advisory locks, which belong to a session."""

import zlib
from collections import defaultdict

import psycopg
from locklab_adapter import Adapter, Refused, run


class Advisory(Adapter):
    name, version, leases = "psycopg", psycopg.__version__, False
    reentrant = True
    connection = None

    def init(self, settings):
        self.address, self.plain = settings.address(), settings.options.get("plain")
        # For each lock, the connection of each acquire that has not been released.
        self.holds = defaultdict(list)

    def connect(self):
        if self.connection is None or self.connection.closed or self.connection.broken:
            host, port = self.address
            self.connection = psycopg.connect(
                host=host, port=port, user="postgres", dbname="postgres", autocommit=True, connect_timeout=2, prepare_threshold=None,
            )
        return self.connection

    def acquire(self, lock, wait):
        connection = self.connect()
        try:
            with connection.transaction():
                connection.execute(f"SET LOCAL lock_timeout = {max(1, int(wait * 1000))}")
                connection.execute("SELECT pg_advisory_lock(%s)", (zlib.crc32(lock.encode()),))
        except psycopg.errors.LockNotAvailable as error:
            # The timeout can fire just after the lock was granted, and a rollback does not release a session lock.
            self.release(lock)
            raise Refused(definite=True, why=str(error)) from error
        self.holds[lock].append(connection)

    def check(self, lock):
        """A session that answers still has its locks: nobody can take them away."""
        if self.plain:
            return True
        if self.holds[lock][:1] != [self.connection]:
            return False  # The lock ended with an earlier session.
        if self.connection.closed or self.connection.broken:
            return False
        try:
            return self.connection.execute("SELECT 1").fetchone() == (1,)
        except psycopg.OperationalError:
            return False

    def release(self, lock):
        del self.holds[lock][-1:]
        if self.connection.closed or self.connection.broken:
            return False
        return self.connection.execute("SELECT pg_advisory_unlock(%s)", (zlib.crc32(lock.encode()),)).fetchone()[0]


run(Advisory())
