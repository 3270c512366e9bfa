"""Tells Locklab which lines of a lock library send each request.

Locklab asks for this in one extra run of a finding, so that it does not disturb the recorded run.
The lines are announced on standard error whenever the lock's code calls another package, and
whenever a socket is written to on its behalf.
"""

from __future__ import annotations

import _socket
import functools
import os
import re
import sys
import threading
from types import CodeType, FrameType

_MAX_FRAMES = 3
_LOCK_NAME = re.compile(r"(?<![bBcC])lock|Lock|[Mm]utex|[Ss]emaphore|[Ll]eader|[Ee]lection|\blease|Lease")
_LOCK, _ADAPTER, _OTHER, _RUNTIME = range(4)

#: The files whose functions the adapter calls to acquire a lock.
_entered: set[str] = set()


@functools.lru_cache(maxsize=None)
def _kind(code: CodeType) -> int:
    path = code.co_filename
    is_standard = path.startswith(os.path.dirname(os.__file__)) and "-packages" not in path
    if is_standard or path.startswith(("<", os.path.join(os.path.dirname(__file__), "locklab_"))):
        return _RUNTIME
    if path == getattr(sys.modules["__main__"], "__file__", None):
        return _ADAPTER
    owner = getattr(code, "co_qualname", "").rpartition(".")[0]
    is_lock = path in _entered or _LOCK_NAME.search(f"{os.path.basename(path)} {owner}")
    return _LOCK if is_lock else _OTHER


def _describe(frame: FrameType) -> str:
    path = frame.f_code.co_filename
    roots = [os.path.join(it, "") for it in sys.path if path.startswith(os.path.join(it, ""))]
    name = path[len(max(roots, key=len, default="")) :]
    return f"{name}:{frame.f_lineno} in {frame.f_code.co_name}"


def _announce(frame: FrameType | None) -> None:
    frames = []
    while frame:
        frames.append(frame)
        frame = frame.f_back
    own = [it for it in frames if _kind(it.f_code) == _LOCK]
    own = own or [it for it in frames if _kind(it.f_code) == _ADAPTER and it.f_code.co_name != "<module>"]
    if own:
        os.write(2, f"locklab-source: {' < '.join(map(_describe, own[:_MAX_FRAMES]))}\n".encode())


def _observe(frame: FrameType, event: str, function: object) -> None:
    if event == "c_call":
        is_socket = isinstance(getattr(function, "__self__", None), _socket.socket)
        if is_socket and getattr(function, "__name__", "").startswith("send"):
            _announce(frame)
    elif event == "call" and (caller := frame.f_back) and _kind(frame.f_code) == _OTHER:
        if frame.f_code.co_name == caller.f_code.co_name == "acquire" and _kind(caller.f_code) == _ADAPTER:
            _entered.add(frame.f_code.co_filename)
            _kind.cache_clear()
        elif _kind(caller.f_code) in (_LOCK, _ADAPTER):
            _announce(caller)


def start() -> None:
    """Observes this thread and those that start later."""
    threading.setprofile(_observe)
    sys.setprofile(_observe)
