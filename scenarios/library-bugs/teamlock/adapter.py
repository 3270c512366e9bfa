"""The adapter of teamlock. The option `variant` may contain `two-step`, `rewrite` and `ping`."""

from locklab_adapter import Adapter, Refused, Settings, run
from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from teamlock import TeamLock


class Team(Adapter):
    name, version = "teamlock", "1"

    def init(self, settings: Settings) -> None:
        self.client = Redis(*settings.address(), retry=Retry(NoBackoff(), 0))
        self.lease, self.variant = settings.lease, settings.options.get("variant", "")
        self.locks: dict[str, TeamLock] = {}

    def acquire(self, lock: str, wait: float) -> None:
        self.locks[lock] = TeamLock(self.client, lock, self.lease, self.variant)
        if not self.locks[lock].acquire(wait):
            raise Refused(definite=True)

    def check(self, lock: str) -> bool:
        return self.locks[lock].is_held()

    def release(self, lock: str) -> bool:
        return self.locks.pop(lock).release()


run(Team())
