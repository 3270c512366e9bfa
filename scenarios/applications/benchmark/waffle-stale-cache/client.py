"""Independent users with random think times."""

import http.client
import json
import random
import threading
import time
from collections.abc import Callable


def call(method: str, path: str, body: object = None) -> object:
    connection = http.client.HTTPConnection(random.choice(["web-1", "web-2"]), 3000, timeout=10)
    try:
        connection.request(
            method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"}
        )
        reply = connection.getresponse()
        if reply.status >= 500:
            raise OSError(f"{path}: HTTP {reply.status}")
        return json.load(reply)
    finally:
        connection.close()


def user(visit: Callable[[], object], think: float) -> None:
    while True:
        time.sleep(random.expovariate(1 / think))
        try:
            visit()
        except (OSError, http.client.HTTPException) as error:
            print(error, flush=True)


def visit() -> None:
    call("GET", "/")


for _ in range(3):
    threading.Thread(target=user, args=(visit, 3)).start()
user(lambda: call("POST", "/toggle/" + random.choice(["search", "checkout", "banner"])), 10)
