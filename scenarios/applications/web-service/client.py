"""Places an order every five seconds, and retries each one until the service confirms it."""

import itertools
import os
import time
from http.client import HTTPException
from urllib.request import Request, urlopen


def place(reference: str) -> None:
    headers = {"Idempotency-Key": reference}
    request = Request("http://web:3000/orders", reference.encode(), headers)
    while True:
        try:
            urlopen(request, timeout=5).close()
            return
        except (OSError, HTTPException) as error:
            print(f"retrying {reference}: {error}", flush=True)
            time.sleep(1)


for number in itertools.count(1):
    time.sleep(5)
    place(f"{os.environ['WORKER_NAME']}-order-{number}")
