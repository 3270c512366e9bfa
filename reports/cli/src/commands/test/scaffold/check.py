"""The invariant. Its output is the reason for a violation."""

import os
import sys

import redis

store = redis.Redis.from_url(os.environ["REDIS_URL"])
counter, jobs = store.pipeline().get("counter").llen("jobs").execute()
if int(counter or 0) != jobs:
    sys.exit(f"the counter is {int(counter or 0)} after {jobs} jobs")
