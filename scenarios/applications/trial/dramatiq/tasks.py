import os
import time

import dramatiq
import shop
from dramatiq.brokers.redis import RedisBroker

dramatiq.set_broker(RedisBroker(url=os.environ["REDIS_URL"]))


@dramatiq.actor
def charge(n: int) -> None:
    time.sleep(0.5)
    shop.post(f"/order/{n}")


if __name__ == "__main__":
    shop.produce(charge.send)
