"""aioredlock 0.7.3: the watchdog acquires an expired lock again, even if another client held it
since. The first renewal is scheduled from the reply to the acquire, so one slow reply lets the lock
expire. A lock also stays valid for as long as its renewal gets no reply.

Usage: aioredlock_valid.py PORT, with a disposable Redis 6.2 or later on 127.0.0.1:PORT.
"""

import asyncio
import socket
import sys
import time
import uuid

from aioredlock import Aioredlock

PORT = int(sys.argv[1])
KEY = str(uuid.uuid4())


def command(text: str) -> bytes:
    with socket.create_connection(("127.0.0.1", PORT)) as connection:
        connection.sendall(f"{text}\r\n".encode())
        return connection.recv(4096)


def pause_while_another_client_holds_the_lock() -> None:
    time.sleep(1.5)
    assert command(f"SET {KEY} other NX") == b"+OK\r\n"
    command(f"DEL {KEY}")


async def acquire_with_slow_reply() -> None:
    """The reply takes 60% of the lease, and the watchdog then sleeps for as long again."""
    manager = Aioredlock([f"redis://127.0.0.1:{PORT}"], internal_lock_timeout=2)
    await manager.unlock(await manager.lock(KEY))  # Connects, and loads the scripts.
    acquire = asyncio.ensure_future(manager.lock(KEY))
    while command(f"EXISTS {KEY}") == b":0\r\n":
        await asyncio.sleep(0)
    time.sleep(1.2)  # noqa: ASYNC251 (The reply must stay unread.)
    lock = await acquire
    await asyncio.sleep(1)
    is_shared = lock.valid and command(f"SET {KEY} other NX") == b"+OK\r\n"
    print("BUG: the lock is valid while another client holds it" if is_shared else "ok")
    command(f"DEL {KEY}")
    await manager.destroy()


async def main() -> None:
    await acquire_with_slow_reply()

    manager = Aioredlock([f"redis://127.0.0.1:{PORT}"], internal_lock_timeout=1)
    lock = await manager.lock(KEY)
    pause_while_another_client_holds_the_lock()
    await asyncio.sleep(2)
    has_regained = lock.valid and lock.id.encode() in command(f"GET {KEY}")
    print("BUG: the lock is valid again, and no loss was reported" if has_regained else "ok")

    command("CLIENT PAUSE 6000 WRITE")
    await asyncio.sleep(5)
    is_stale = lock.valid and command(f"EXISTS {KEY}") == b":0\r\n"
    print("BUG: after five leases without a reply, the expired lock is valid" if is_stale else "ok")
    await manager.destroy()


asyncio.run(main())
