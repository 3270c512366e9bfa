"""Runs the lock that the first argument names."""

import sys

from connection import Connection
from fair import FairSemaphore
from fixed import Fixed
from locklab_adapter import run
from quorum import Quorum
from renewed import Renewed
from shared import ReadWrite, Semaphore
from threads import Threads

LOCKS = {
    "fixed": Fixed,
    "renewed": Renewed,
    "connection": Connection,
    "quorum": Quorum,
    "read-write": ReadWrite,
    "semaphore": Semaphore,
    "fair-semaphore": FairSemaphore,
    "threads": Threads,
}

run(LOCKS[sys.argv[1]]())
