import os
import urllib.request

import redis
from celery import Celery

FIXED = os.environ["FIXED"] == "1"
app = Celery("tasks", broker=os.environ["REDIS_URL"])
app.conf.broker_transport_options = {"visibility_timeout": 3600 if FIXED else 60}


@app.task
def remind(customer: int) -> None:
    # A message whose acknowledgement fails is delivered again, whatever the timeout.
    if FIXED and not redis.from_url(os.environ["REDIS_URL"]).set(f"sent:{customer}", 1, nx=True):
        return
    urllib.request.urlopen(f"{os.environ['MAIL_URL']}/send", str(customer).encode(), timeout=10)
