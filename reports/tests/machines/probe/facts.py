"""Prints facts about the kernel. All but `identity` are the same in virtual time."""

import os
import random
import socket
import sys
import tempfile
import time


def two_loopback_addresses() -> object:
    one, two = socket.create_server(("127.0.0.2", 0)), socket.socket()
    seen = one.getsockname()[0]
    try:
        two.bind(("127.0.0.3", one.getsockname()[1]))
    except OSError as error:
        return seen, error.strerror
    return seen, "both bind"


def bind_twice() -> object:
    one, two = socket.socket(), socket.socket()
    one.bind(("127.0.0.1", 0))
    two.bind(one.getsockname())
    return "both bind"


def datagram_pair() -> object:
    one, two = socket.socketpair(type=socket.SOCK_DGRAM)
    one.send(b"a"), one.send(b"b")
    return two.recv(9)


def unix_socket_file() -> object:
    with tempfile.TemporaryDirectory() as folder:
        socket.socket(socket.AF_UNIX).bind(folder + "/s")
        return os.path.exists(folder + "/s")


def age_of_touched_file() -> object:
    with tempfile.NamedTemporaryFile() as file:
        os.utime(file.name, (time.time(), time.time()))
        return round(time.time() - os.stat(file.name).st_mtime)


def distinct_clock_readings() -> object:
    return len({time.time_ns() for _ in range(100)})


def has_used_little_cpu() -> object:
    return time.process_time() < 10


def proc_stat() -> object:
    return os.path.exists("/proc/stat"), os.path.exists(f"/proc/{os.getpid()}")


def identity() -> object:
    return f"{os.getpid()} {round(time.monotonic())} {random.getrandbits(32)}"


def report() -> None:
    for fact in (
        two_loopback_addresses,
        bind_twice,
        datagram_pair,
        unix_socket_file,
        age_of_touched_file,
        distinct_clock_readings,
        has_used_little_cpu,
        proc_stat,
        identity,
    ):
        try:
            result = fact()
        except OSError as error:
            result = error.strerror
        print("FACT", fact.__name__, result, file=sys.stderr, flush=True)


if __name__ == "__main__":
    report()
