"""Runs the lock that the first argument names."""

import sys

from connection import Connection
from fixed import Fixed
from locklab_adapter import run
from quorum import Quorum
from renewed import Renewed
from shared import ReadWrite, Semaphore

LOCKS = {
    "fixed": Fixed,
    "renewed": Renewed,
    "connection": Connection,
    "quorum": Quorum,
    "read-write": ReadWrite,
    "semaphore": Semaphore,
}

run(LOCKS[sys.argv[1]]())
