"""A lock as a key that expires in a JetStream bucket. Its revision is the token."""

import asyncio
import math
import time
from importlib.metadata import version

import nats
from locklab_adapter import Adapter, Granted, Settings, run
from nats.js.errors import APIError, KeyNotFoundError, KeyWrongLastSequenceError

WRONG_LAST_SEQUENCE = (10071, 10164)


class NatsKv(Adapter):
    name, version = "nats-py", version("nats-py")
    leases = tokens = True

    async def init(self, settings: Settings) -> None:
        self.lease = settings.lease
        self.revisions: dict[str, int] = {}
        servers = [f"nats://{endpoint}" for endpoint in settings.endpoints]
        client = await nats.connect(servers, max_reconnect_attempts=-1, reconnect_time_wait=1, ping_interval=1)
        self.bucket = await client.jetstream(timeout=settings.lease).key_value("locks")

    async def acquire(self, lock: str, wait: float) -> Granted | bool:
        deadline = time.monotonic() + wait
        while True:
            asked = time.monotonic()
            try:
                # The server accepts only whole seconds.
                self.revisions[lock] = await self.bucket.create(lock, b"held", msg_ttl=math.ceil(self.lease))
                return Granted(token=self.revisions[lock], valid=max(asked + self.lease - time.monotonic(), 0))
            except (KeyWrongLastSequenceError, KeyNotFoundError):  # It may expire during `create`.
                if time.monotonic() >= deadline:
                    return False
            await asyncio.sleep(min(self.lease / 20, deadline - time.monotonic()))

    async def check(self, lock: str) -> bool:
        try:
            return bool((await self.bucket.get(lock)).revision == self.revisions[lock])
        except KeyNotFoundError:
            return False

    async def release(self, lock: str) -> bool:
        try:
            return bool(await self.bucket.delete(lock, last=self.revisions[lock]))
        except APIError as error:
            if error.err_code in WRONG_LAST_SEQUENCE:
                return False
            raise


run(NatsKv())
