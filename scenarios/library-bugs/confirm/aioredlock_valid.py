"""aioredlock 0.7.3: the watchdog acquires an expired lock again, even if another client held it
since. A lock also stays valid for as long as its renewal gets no reply.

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


async def main() -> None:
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
