import fcntl
import os
import tempfile
import time

from locklab_adapter import Adapter, Refused, Settings, run


class Lock(Adapter):
    name, version, leases = "local-flock", "1", False

    def init(self, settings: Settings) -> None:
        self.files: dict[str, int] = {}

    def acquire(self, lock: str, wait: float) -> None:
        file = os.open(os.path.join(tempfile.gettempdir(), "lock-" + lock), os.O_CREAT | os.O_RDWR)
        give_up = time.monotonic() + wait
        while True:
            try:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                self.files[lock] = file
                return
            except BlockingIOError:
                if time.monotonic() > give_up:
                    raise Refused(definite=True) from None
                time.sleep(0.1)

    def check(self, lock: str) -> bool:
        return True

    def release(self, lock: str) -> bool:
        os.close(self.files.pop(lock))
        return True


run(Lock())
