import os
import time
import urllib.request
from collections.abc import Callable


def post(path: str) -> None:
    urllib.request.urlopen(os.environ["PAYMENTS_URL"] + path, b"{}").read()


def queued(n: int) -> None:
    with open(os.environ["SHARED_DIR"] + "/queued", "a") as f:
        f.write(f"/order/{n}\n")


def produce(send: Callable[[int], object]) -> None:
    n = 0
    while True:
        n += 1
        try:
            send(n)
            queued(n)
        except Exception as e:  # noqa: BLE001
            print("not queued", n, e, flush=True)
        time.sleep(3)
