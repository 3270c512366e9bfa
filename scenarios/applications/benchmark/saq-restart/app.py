"""A worker that sends receipts. Run as a script, it queues the jobs."""

import asyncio
import json
import os
import urllib.request

from saq import Queue

queue = Queue.from_url(os.environ["DATABASE_URL"])


def post(order: int) -> None:
    body = json.dumps({"order": order}).encode()
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(os.environ["MAIL_URL"] + "/send", body, headers)
    urllib.request.urlopen(request, timeout=5).read()


async def send_receipt(_context: object, *, order: int) -> None:
    await asyncio.sleep(0.5)
    await asyncio.to_thread(post, order)


async def enqueue() -> None:
    await queue.connect()
    await queue.init_db()
    for order in range(1, 9):
        key = f"order-{order}"
        await queue.enqueue("send_receipt", key=key, order=order, retries=5, retry_delay=1)
    await queue.disconnect()


settings = {"queue": queue, "functions": [send_receipt], "concurrency": 1}

if __name__ == "__main__":
    asyncio.run(enqueue())
