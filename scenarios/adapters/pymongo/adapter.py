"""A lease in a MongoDB document. The server's clock expires it, and a counter is its token."""

import time
import uuid
from typing import Any

import pymongo
from locklab_adapter import Adapter, Granted, Settings, run
from pymongo.collection import Collection

IS_FREE = {"$lte": [{"$ifNull": ["$until", "$$NOW"]}, "$$NOW"]}


class PyMongo(Adapter):
    name, version = "pymongo", pymongo.version
    leases = tokens = True

    def init(self, settings: Settings) -> None:
        self.lease = settings.lease
        self.owners: dict[str, str] = {}
        timeout = round(settings.lease * 1000)
        client: pymongo.MongoClient[dict[str, Any]] = pymongo.MongoClient(
            settings.endpoints, w="majority", timeoutMS=timeout
        )
        self.locks: Collection[dict[str, Any]] = client.locklab.locks

    def acquire(self, lock: str, wait: float) -> Granted | bool:
        owner, deadline = uuid.uuid4().hex, time.monotonic() + wait
        taken = {
            "owner": owner,
            "until": {"$add": ["$$NOW", round(self.lease * 1000)]},
            "token": {"$add": [{"$ifNull": ["$token", 0]}, 1]},
        }
        update = [{"$set": {key: {"$cond": [IS_FREE, value, f"${key}"]} for key, value in taken.items()}}]
        while True:
            asked = time.monotonic()
            record = self.locks.find_one_and_update({"_id": lock}, update, upsert=True, return_document=True)
            if record and record["owner"] == owner:
                self.owners[lock] = owner
                return Granted(token=record["token"], valid=max(asked + self.lease - time.monotonic(), 0))
            if time.monotonic() >= deadline:
                return False
            time.sleep(max(min(self.lease / 20, deadline - time.monotonic()), 0))

    def update(self, lock: str, change: dict[str, Any]) -> bool:
        mine = {"_id": lock, "owner": self.owners[lock], "$expr": {"$not": IS_FREE}}
        return self.locks.update_one(mine, change).matched_count == 1

    def check(self, lock: str) -> bool:
        # A deposed primary would still answer a read.
        return self.update(lock, {"$inc": {"checks": 1}})

    def release(self, lock: str) -> bool:
        return self.update(lock, {"$unset": {"until": 1}})


run(PyMongo())
