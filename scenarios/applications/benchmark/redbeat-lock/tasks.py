import json
import os
import urllib.request

from celery import Celery, Task
from redbeat import RedBeatScheduler, RedBeatSchedulerEntry

app = Celery("tasks", broker=os.environ["REDIS_URL"])
app.conf.update(
    redbeat_redis_url=os.environ["REDIS_URL"] + "/1",
    beat_max_loop_interval=5,
    redbeat_lock_timeout=25,
    beat_schedule={"report": {"task": "tasks.report", "schedule": 10.0}},
)


class Scheduler(RedBeatScheduler):
    """Passes the run's serial number to the task."""

    def apply_async(self, entry: RedBeatSchedulerEntry, **kwargs: object) -> object:
        entry.kwargs = {"number": entry.total_run_count}
        return super().apply_async(entry, **kwargs)


@app.task(bind=True)
def report(self: Task, number: int) -> None:
    body = json.dumps({"number": number, "task": self.request.id}).encode()
    request = urllib.request.Request(
        os.environ["MAIL_URL"] + "/send", body, {"Content-Type": "application/json"}
    )
    urllib.request.urlopen(request, timeout=10).read()
