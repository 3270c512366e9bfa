"""A fixed lease on a majority of independent servers, as in Redlock."""

import contextlib

from fixed import Fixed, Hold
from locklab_adapter import Settings
from server import Server


class Quorum(Fixed):
    tokens = False

    def init(self, settings: Settings) -> None:
        super().init(settings)
        count = len(settings.endpoints)
        self.servers = [Server(settings.address(it), self.lease / 20) for it in range(count)]

    def send(self, step: str, hold: Hold) -> int:
        votes = []
        for server in self.servers:
            with contextlib.suppress(OSError):
                votes.append(server.run(self.scripts[step], hold.keys, hold.owner, self.millis) > 0)
        majority = len(self.servers) // 2 + 1
        if sum(votes) >= majority:
            return 1
        if len(votes) < len(self.servers):
            raise ConnectionError("a server did not answer")
        if step == "take" and any(votes):
            self.send("free", hold)
        return 0
