from jobs import store

for report in range(4):
    job = f"report-{report}"
    failed = store.zscore("rq:failed:default", job) is not None
    status = store.hget(f"rq:job:{job}", "status")
    assert failed or store.sismember("exported", str(report)), (
        f"{job} is lost, with status {status!r}"
    )
