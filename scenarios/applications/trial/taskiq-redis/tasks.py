import asyncio
import os

import shop
from taskiq import SimpleRetryMiddleware
from taskiq_redis import RedisStreamBroker

broker = RedisStreamBroker(url=os.environ["REDIS_URL"]).with_middlewares(
    SimpleRetryMiddleware(default_retry_count=100)
)


@broker.task(task_name="charge", retry_on_error=True)
async def charge(n: int) -> None:
    await asyncio.sleep(0.5)
    await asyncio.to_thread(shop.post, f"/order/{n}")


if __name__ == "__main__":
    loop = asyncio.new_event_loop()
    loop.run_until_complete(broker.startup())
    shop.produce(lambda n: loop.run_until_complete(charge.kiq(n)))
