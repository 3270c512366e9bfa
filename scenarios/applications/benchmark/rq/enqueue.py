from jobs import export, store
from rq import Queue, Retry

for report in range(4):
    Queue(connection=store).enqueue(export, report, job_id=f"report-{report}", retry=Retry(max=3))
