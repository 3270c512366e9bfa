import os
import time

import shop
from huey import RedisHuey

huey = RedisHuey("app", url=os.environ["REDIS_URL"])


@huey.task()
@huey.lock_task("reports-lock")
def report(n: int) -> None:
    time.sleep(0.5)
    shop.post(f"/order/{n}")
