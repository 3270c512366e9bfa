"""A task that packs an order and tells the warehouse to ship it."""

import os
import time
import urllib.request

from celery import Celery

# Celery reads the address of its broker from CELERY_BROKER_URL.
app = Celery("tasks")
app.conf.update(
    broker_heartbeat=10,
    broker_transport_options={"confirm_publish": True},
    task_acks_late=os.environ["FIXED"] == "1",
    worker_enable_remote_control=False,
)


@app.task
def ship(order: int) -> None:
    time.sleep(1)
    while True:
        try:
            url = f"{os.environ['WAREHOUSE_URL']}/ship"
            urllib.request.urlopen(url, str(order).encode(), timeout=5).close()
            return
        except OSError:
            time.sleep(1)
