from __future__ import annotations

import asyncio
from typing import Any, ClassVar

import shop
from arq import cron
from arq.connections import RedisSettings


async def statement(ctx: dict[str, Any]) -> None:
    # The job's id names its tick.
    await asyncio.get_event_loop().run_in_executor(None, shop.post, "/order/" + ctx["job_id"])


class WorkerSettings:
    redis_settings = RedisSettings(host="redis")
    cron_jobs: ClassVar[list[object]] = [cron(statement, second=set(range(0, 60, 10)))]
