"""coredis: a waiter deletes the holder's key, a grant is already expired, and a release leaks.

Usage: coredis_lock.py PORT. It starts a primary and its replica on PORT and PORT + 1.
"""

import asyncio
import signal
import subprocess
import sys
import tempfile
import time
import warnings

import coredis
from coredis.exceptions import LockReleaseError
from coredis.patterns.lock import Lock

PRIMARY, REPLICA = int(sys.argv[1]), int(sys.argv[1]) + 1


def cli(port: int, command: str) -> str:
    return subprocess.getoutput(f"redis-cli -p {port} {command}")


def start(port: int, directory: str) -> subprocess.Popen[bytes]:
    options = f"""--port {port} --bind 127.0.0.1 --dir {directory} --cluster-enabled yes
        --cluster-config-file {port}.conf --repl-diskless-sync-delay 0 --repl-ping-replica-period 1"""
    return subprocess.Popen(["redis-server", *options.split()], stdout=subprocess.DEVNULL)


def form_cluster() -> None:
    time.sleep(1)
    cli(PRIMARY, "cluster addslotsrange 0 16383")
    cli(REPLICA, f"cluster meet 127.0.0.1 {PRIMARY}")
    while "role:slave" not in cli(REPLICA, "info replication"):
        cli(REPLICA, f"cluster replicate {cli(PRIMARY, 'cluster myid')}")
        time.sleep(0.5)
    while str(REPLICA) not in cli(PRIMARY, "cluster slots"):
        time.sleep(0.5)
    time.sleep(2)


async def main(replica: subprocess.Popen[bytes]) -> None:
    async with coredis.RedisCluster("127.0.0.1", PRIMARY) as client:
        await Lock(client, "held", timeout=60).acquire()
        replica.send_signal(signal.SIGSTOP)
        await client.set("unrelated", 1)
        await Lock(client, "held", timeout=60, blocking=False).acquire()
        print("after a failed attempt, the holder's key is", await client.get("held"))

        asyncio.get_running_loop().call_later(3, replica.send_signal, signal.SIGCONT)
        granted = await Lock(client, "short", timeout=2, blocking_timeout=10).acquire()
        print("acquire returns", granted, "and the key is", await client.get("short"))

    async with coredis.Redis("127.0.0.1", PRIMARY) as client:
        lock = Lock(client, "cancelled", timeout=60)
        await lock.acquire()
        cli(PRIMARY, "client kill type normal")
        await asyncio.sleep(0.1)
        try:
            async with asyncio.timeout(0):
                await lock.release()
        except TimeoutError:
            try:
                await lock.release()
            except LockReleaseError as error:
                print(f"a repeated release raises '{error}'; TTL:", cli(PRIMARY, "ttl cancelled"))


warnings.simplefilter("ignore")
with tempfile.TemporaryDirectory() as scratch:
    servers = [start(port, scratch) for port in (PRIMARY, REPLICA)]
    try:
        form_cluster()
        asyncio.run(main(servers[1]))
    finally:
        for server in servers:
            server.kill()
