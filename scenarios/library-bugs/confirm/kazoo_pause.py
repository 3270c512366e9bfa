"""kazoo: after a pause that outlasts its session, a holder that is cut off is notified late.

kazoo sends a new ping when it resumes, and waits a third of the session timeout for the reply.

Usage: kazoo_pause.py PORT, with a disposable ZooKeeper on 127.0.0.1:PORT.
"""

import multiprocessing
import os
import signal
import socket
import sys
import threading
import time
import uuid
from contextlib import suppress
from multiprocessing.connection import Connection

from kazoo.client import KazooClient

SERVER = ("127.0.0.1", int(sys.argv[1]))
SESSION_SECONDS = 10
partitioned = threading.Event()


def forward(source: socket.socket, target: socket.socket) -> None:
    """Copies bytes until the partition begins, and leaves the connection open."""
    with suppress(OSError):
        while (data := source.recv(65536)) and not partitioned.is_set():
            target.sendall(data)
    threading.Event().wait()


def proxy(listener: socket.socket) -> None:
    client, server = listener.accept()[0], socket.create_connection(SERVER)
    for ends in (client, server), (server, client):
        threading.Thread(target=forward, args=ends, daemon=True).start()


def connect(port: int) -> KazooClient:
    client = KazooClient(f"127.0.0.1:{port}", timeout=SESSION_SECONDS)
    client.start(60)
    return client


def hold(port: int, path: str, events: Connection) -> None:
    client = connect(port)
    client.Lock(path).acquire()
    client.add_listener(events.send)
    events.send("granted")
    threading.Event().wait()


def main() -> None:
    listener = socket.create_server(("127.0.0.1", 0))
    path = f"/{uuid.uuid4()}"
    events, sender = multiprocessing.Pipe(duplex=False)
    arguments = (listener.getsockname()[1], path, sender)
    holder = multiprocessing.Process(target=hold, args=arguments, daemon=True)
    holder.start()
    proxy(listener)
    assert holder.pid and events.recv() == "granted"

    os.kill(holder.pid, signal.SIGSTOP)
    try:
        partitioned.set()
        connect(SERVER[1]).Lock(path).acquire()
    finally:
        os.kill(holder.pid, signal.SIGCONT)
    resumed = time.monotonic()
    state = events.recv()
    overlap = time.monotonic() - resumed
    print(f"BUG: two holders ran for {overlap:.1f} s before {state}" if overlap > 0.5 else "ok")


if __name__ == "__main__":
    main()
