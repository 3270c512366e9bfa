import asyncio
import os

import procrastinate
import shop

app = procrastinate.App(
    connector=procrastinate.PsycopgConnector(conninfo=os.environ["DATABASE_URL"], kwargs={})
)


@app.task(name="charge", retry=True)
async def charge(n: int) -> None:
    await asyncio.sleep(0.5)
    await asyncio.to_thread(shop.post, f"/order/{n}")


# From the documentation's "Retry stalled jobs".
@app.periodic(cron="* * * * *")
@app.task(name="retry_stalled_jobs", queueing_lock="retry_stalled_jobs")
async def retry_stalled_jobs(timestamp: int) -> None:
    for job in await app.job_manager.get_stalled_jobs():
        await app.job_manager.retry_job(job)


if __name__ == "__main__":
    with app.open():
        shop.produce(lambda n: charge.defer(n=n))
