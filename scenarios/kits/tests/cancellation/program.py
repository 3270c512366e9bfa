"""Uses timeouts, cancellation and several holders in the Python kit. With an argument, its methods are coroutines."""

import contextvars
import sys
import threading

from locklab_adapter import Adapter, Cancelled, current_call, lost, run, within

freed, undone, cancelled = threading.Event(), threading.Event(), threading.Semaphore(0)
holder = contextvars.ContextVar("holder")


def block(lock):
    if lock == "blocks":
        cancelled.acquire()
        raise Cancelled


class Fake(Adapter):
    name, version = "fake", "1"
    cancels = concurrent = True

    def acquire(self, lock, wait):
        block(lock)
        return within(wait, acquire=lambda: freed.wait() if lock == "late" else lock == "yes", undo=undone.set)

    def release(self, lock):
        block(lock)
        freed.set()
        return undone.wait()

    def cancel(self, lock):
        cancelled.release()


class AsyncFake(Fake):
    async def acquire(self, lock, wait):
        holder.set(current_call().holder)
        return True

    async def check(self, lock):
        lost(lock, holder.get())
        return True


run(AsyncFake() if sys.argv[1:] else Fake())
