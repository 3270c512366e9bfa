"""A lease that one thread renews, while another reports a loss at its deadline."""

import threading

from fixed import Fixed, Hold, clock
from locklab_adapter import Granted, lost


class Renewed(Fixed):
    renews = notifies = True
    extends = False

    def grant(self, hold: Hold, token: int) -> Granted:
        if hold.deadline - clock() < self.lease / 2:
            raise TimeoutError("the grant arrived too late to be renewed")
        for task in (self.keep_renewing, self.watch):
            threading.Thread(target=task, args=(hold,), daemon=True).start()
        return Granted(super().grant(hold, token).token)

    def keep_renewing(self, hold: Hold) -> None:
        interval = self.lease / 3
        while not hold.has_ended_after(interval):
            try:
                if not self.renew(hold):
                    self.give_up(hold)
                interval = self.lease / 3
            except OSError:
                interval = self.lease / 20

    def watch(self, hold: Hold) -> None:
        while clock() < hold.deadline:
            if hold.has_ended_after(hold.deadline - clock()):
                return
        self.give_up(hold)

    def give_up(self, hold: Hold) -> None:
        if not hold.ended.is_set():
            hold.ended.set()
            lost(hold.keys[0])

    def check(self, lock: str) -> bool:
        return not self.holds[lock].ended.is_set() and super().check(lock)
