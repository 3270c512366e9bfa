import socket
import sys
import time

import facts
from locklab_adapter import Adapter, Settings, run


class Probe(Adapter):
    name, version = "probe", "1"

    def init(self, settings: Settings) -> None:
        self.socket = socket.create_connection(settings.address())

    def acquire(self, lock: str, wait: float) -> None:
        facts.report()
        start = time.monotonic()
        self.socket.send(b"PING\r\n")
        self.socket.recv(99)
        print("FACT reply_after", round(time.monotonic() - start, 2), file=sys.stderr, flush=True)

    def check(self, lock: str) -> bool:
        return True

    def release(self, lock: str) -> bool:
        return True


run(Probe())
