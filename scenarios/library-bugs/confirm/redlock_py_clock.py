"""redlock-py 1.0.8: a wall clock that is set back during an acquire extends the reported validity.

Usage: redlock_py_clock.py PORT, with a disposable Redis on 127.0.0.1:PORT.
"""

import sys
import time
from unittest.mock import patch

from redlock import Redlock

manager = Redlock([{"host": "127.0.0.1", "port": int(sys.argv[1])}])
with patch("redlock.time") as clock:
    clock.time.side_effect = [time.time(), time.time() - 60]
    first = manager.lock("job", 1000)
time.sleep(2)
is_wrong = first.validity > 2000 and manager.lock("job", 1000)
print(
    f"BUG: a lock that is valid for {first.validity} ms was taken after 2 s" if is_wrong else "ok"
)
