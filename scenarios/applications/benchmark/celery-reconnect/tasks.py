import os

import redis
from celery import Celery

app = Celery("tasks", broker=os.environ["REDIS_URL"])
store = redis.Redis.from_url(os.environ["REDIS_URL"])


@app.task(ignore_result=True)
def make_thumbnail(photo: int) -> None:
    store.sadd("thumbnails", photo)
