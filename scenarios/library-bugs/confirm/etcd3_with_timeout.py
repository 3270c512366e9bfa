"""python-etcd3 0.12.0: after ten seconds of waiting, `with` runs its body without the lock.

Usage: etcd3_with_timeout.py PORT, with a disposable etcd on 127.0.0.1:PORT.
The library needs old dependencies, such as protobuf 3.20.3 and tenacity 6.3.1.
"""

import sys

import etcd3

holder, waiter = (etcd3.client("127.0.0.1", int(sys.argv[1])) for _ in range(2))
with holder.lock("job", ttl=60) as first, waiter.lock("job", ttl=60):
    print("BUG: both bodies run" if first.is_acquired() else "ok")
