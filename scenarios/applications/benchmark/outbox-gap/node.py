import asyncio
import os
import random

import asyncpg


async def take_orders(pool: asyncpg.Pool) -> None:
    while True:
        await asyncio.sleep(random.expovariate(1 / 3))
        async with pool.acquire() as db, db.transaction():
            order = await db.fetchval("INSERT INTO orders DEFAULT VALUES RETURNING id")
            await db.execute("INSERT INTO outbox (order_id) VALUES ($1)", order)


async def relay(pool: asyncpg.Pool) -> None:
    while True:
        await asyncio.sleep(1)
        async with pool.acquire() as db, db.transaction():
            last = await db.fetchval("SELECT last FROM consumed FOR UPDATE")
            if os.environ["FIXED"] == "1":
                messages = await db.fetch("DELETE FROM outbox RETURNING id, order_id")
            else:
                messages = await db.fetch(
                    "SELECT id, order_id FROM outbox WHERE id > $1 ORDER BY id", last
                )
            for message in messages:
                await db.execute("INSERT INTO shipments VALUES ($1)", message["order_id"])
                await db.execute("UPDATE consumed SET last = $1", message["id"])


async def main() -> None:
    pool = await asyncpg.create_pool(
        os.environ["DATABASE_URL"],
        min_size=2,
        command_timeout=30,
        server_settings={"idle_in_transaction_session_timeout": "20s"},
    )
    await asyncio.gather(relay(pool), *(take_orders(pool) for _ in range(3)))


asyncio.run(main())
