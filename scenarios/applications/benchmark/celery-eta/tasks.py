import os
import urllib.request

from celery import Celery

app = Celery("tasks", broker=os.environ["REDIS_URL"])
app.conf.broker_transport_options = {
    "visibility_timeout": 3600 if os.environ["FIXED"] == "1" else 60
}


@app.task
def remind(customer: int) -> None:
    urllib.request.urlopen(f"{os.environ['MAIL_URL']}/send", str(customer).encode(), timeout=10)
