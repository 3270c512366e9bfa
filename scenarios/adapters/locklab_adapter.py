"""The Locklab adapter kit for lock libraries in Python.

Subclass `Adapter` and pass an instance to `run`:

    from locklab_adapter import Adapter, Refused, run
    import mylock

    class MyLock(Adapter):
        name, version, leases = "mylock", mylock.__version__, True

        def init(self, settings):
            self.client = mylock.connect(settings.endpoints[0])
            self.lease = settings.lease

        def acquire(self, lock, wait):
            if not self.client.lock(lock, lease=self.lease, timeout=wait):
                raise Refused(definite=True)

        def check(self, lock):
            return self.client.owns(lock)

        def release(self, lock):
            return self.client.unlock(lock)

    run(MyLock())

The methods may also be `async def`. All times are seconds. Locklab puts this module on the path of
every adapter that it starts.
"""

from __future__ import annotations

import contextvars
import json
import queue
import sys
import threading
from collections.abc import Awaitable, Iterator
from typing import Any

Message = dict[str, Any]


class Refused(Exception):
    """The lock was not granted. `definite` means that the acquire had no effect and never will."""

    def __init__(self, definite: bool, why: str | None = None) -> None:
        super().__init__(why)
        self.definite, self.why = definite, why


class Cancelled(Exception):
    """The call ended because `Adapter.cancel` was called."""


class Granted:
    """A grant with a fencing token, or with the time that its holder may rely on it."""

    def __init__(self, token: int | None = None, valid: float | None = None) -> None:
        self.token, self.valid = token, valid


class Settings:
    """The fields of `init`."""

    def __init__(self, said: Message) -> None:
        self.client: int = said["client"]
        self.life: int = said["life"]
        self.locks: list[str] = said["locks"]
        self.endpoints: list[str] = said["endpoints"]
        self.lease: float = said["lease_ms"] / 1000
        self.options: Message = said["options"]

    def address(self, number: int = 0) -> tuple[str, int]:
        """Returns the host and port of a server."""
        host, port = self.endpoints[number].rsplit(":", 1)
        return host, int(port)


class Call:
    """The version 2 fields of a request."""

    def __init__(self, request: Message) -> None:
        #: The thread or task that makes the call.
        self.holder: int = request.get("holder", 1)
        #: "read" or "write".
        self.mode: str = request.get("mode", "write")
        #: Whether to use the process's shared lock object.
        self.shared: bool = request.get("shared", False)


_call: contextvars.ContextVar[Call] = contextvars.ContextVar("call")


def current_call() -> Call:
    """Returns the call that the current method serves."""
    return _call.get()


class Adapter:
    """One client of a lock library. An exception other than `Refused` is an unknown outcome."""

    #: The library and its version.
    name, version = "?", "?"
    #: The lock of an unresponsive client expires.
    leases = True
    #: Grants carry fencing tokens.
    tokens = False
    #: The library renews its lease in the background.
    renews = False
    #: A holder may acquire its lock again.
    reentrant = False
    #: The adapter implements `read` and `write`.
    resource = False
    #: The adapter calls `lost` when the library detects that a lock is gone.
    notifies = False
    #: Waiters are granted the lock in the order of their requests.
    fair = False
    #: The lock has read and write modes: see `Call.mode`.
    modes = False
    #: The number of permits, if the lock is a semaphore.
    permits = 1
    #: The adapter implements `extend`.
    extends = False
    #: `acquire` and `release` can be cancelled: they are `async def`, or `cancel` is implemented.
    cancels = False
    #: Several holders may call at the same time: see `Call.holder`.
    concurrent = False
    #: Holders may share one lock object: see `Call.shared`.
    shared_objects = False

    def init(self, settings: Settings) -> Awaitable[None] | None:
        """Connects to the servers."""
        return None

    def acquire(self, lock: str, wait: float) -> Awaitable[Granted | None] | Granted | None:
        """Acquires a lock within `wait`, or raises `Refused`."""
        raise NotImplementedError

    def check(self, lock: str) -> Awaitable[bool | None] | bool | None:
        """Returns whether the lock is still held, or None if that is unknown."""
        raise NotImplementedError

    def extend(self, lock: str) -> Awaitable[bool | None] | bool | None:
        """Resets the lease to its full duration. Returns the same as `check`."""
        raise NotImplementedError

    def release(self, lock: str) -> Awaitable[bool | None] | bool | None:
        """Releases a lock. Returns whether it was held until now, or None if that is unknown."""
        raise NotImplementedError

    def cancel(self, lock: str) -> None:
        """Interrupts the current holder's pending call, which then raises `Cancelled`."""

    def read(self, lock: str) -> Awaitable[int] | int:
        """Returns the version of the guarded resource: the number of writes to it."""
        raise NotImplementedError

    def write(self, lock: str, based_on: int) -> Awaitable[int | None] | int | None:
        """Writes durably, without comparing `based_on`. Returns the version, or None if rejected."""
        raise NotImplementedError


_BASE_FIELDS = ("name", "version", "leases", "tokens", "renews", "reentrant", "resource")
_FLAGS = ("notifies", "fair", "modes", "extends", "cancels", "concurrent", "shared_objects")
_COROUTINE_FLAG = 0x80  # inspect.CO_COROUTINE; importing inspect would slow every start.

_output = threading.Lock()
_stdout = sys.__stdout__ or sys.stdout


def _send(**message: object) -> None:
    with _output:
        _stdout.write(json.dumps(message) + "\n")
        _stdout.flush()


def lost(lock: str, holder: int | None = None) -> None:
    """Reports that a lock is gone, for one holder or for all. May be called from any thread."""
    _send(event="lost", lock=lock, **({} if holder is None else {"holder": holder}))


def suspect(lock: str) -> None:
    """Reports that the library cannot currently tell whether a lock is held."""
    _send(event="suspect", lock=lock)


def _invoke(adapter: Adapter, request: Message) -> object:
    _call.set(Call(request))
    op = request["op"]
    if op == "init":
        if request["options"].pop("locklab_sources", False):
            __import__("locklab_sources").start()
        return adapter.init(Settings(request))
    if op == "acquire":
        return adapter.acquire(request["lock"], request["wait_ms"] / 1000)
    if op == "write":
        return adapter.write(request["lock"], request["based_on"])
    if op in ("check", "extend", "release", "read"):
        return getattr(adapter, op)(request["lock"])
    raise ValueError(f"unknown operation `{op}`")


def _success(adapter: Adapter, op: str, value: Any) -> Message:  # noqa: ANN401
    if op == "init":
        fields = {key: getattr(adapter, key) for key in _BASE_FIELDS}
        fields.update({key: True for key in _FLAGS if getattr(adapter, key, False) is True})
        permits = getattr(adapter, "permits", 1)
        if isinstance(permits, int) and permits > 1:
            fields["permits"] = permits
        return {"result": "ready", **fields}
    if op == "acquire":
        grant = value or Granted()
        response: Message = {"result": "granted"}
        if grant.token is not None:
            response["token"] = grant.token
        if grant.valid is not None:
            response["valid_ms"] = max(0, int(grant.valid * 1000))
        return response
    if op == "release":
        outcome = {True: "done", False: "failed", None: "unknown"}[value]
        return {"result": "released", "outcome": outcome}
    if op == "read":
        return {"result": "value", "version": value}
    if op == "write":
        return {"result": "rejected"} if value is None else {"result": "written", "version": value}
    return {"result": {True: "held", False: "lost", None: "unknown"}[value]}


def _failure(op: str, error: Exception) -> Message:
    if isinstance(error, Cancelled):
        return {"result": "cancelled"}
    if isinstance(error, Refused):
        return {"result": "refused", "definite": error.definite, "why": error.why}
    why = f"{type(error).__name__}: {error}"[:300]
    if op == "acquire":
        return {"result": "refused", "definite": False, "why": why}
    if op == "release":
        return {"result": "released", "outcome": "unknown", "why": why}
    is_known = op in ("check", "extend", "read", "write")
    return {"result": "unknown" if is_known else "failed", "why": why}


def _respond(adapter: Adapter, request: Message) -> Message:
    try:
        return _success(adapter, request["op"], _invoke(adapter, request))
    except Exception as error:
        return _failure(request["op"], error)


def _serve_with_threads(adapter: Adapter, requests: Iterator[Message]) -> None:
    """Runs each holder's calls on its own thread, if the adapter's features need that."""
    inboxes: dict[int, queue.SimpleQueue[Message]] = {}
    pending: dict[int, Message] = {}

    def serve(inbox: queue.SimpleQueue[Message]) -> None:
        for request in iter(inbox.get, None):
            response = _respond(adapter, request)
            del pending[request["id"]]
            _send(id=request["id"], **response)

    for request in requests:
        has_threads = any(getattr(adapter, it, False) is True for it in ("concurrent", "cancels"))
        if request["op"] == "cancel":
            if target := pending.get(request["id"]):
                _call.set(Call(target))
                adapter.cancel(target["lock"])
        elif request["op"] == "init" or not has_threads:
            _send(id=request["id"], **_respond(adapter, request))
        else:
            holder = Call(request).holder
            if holder not in inboxes:
                inboxes[holder] = queue.SimpleQueue()
                threading.Thread(target=serve, args=(inboxes[holder],), daemon=True).start()
            pending[request["id"]] = request
            inboxes[holder].put(request)


def _serve_with_asyncio(adapter: Adapter, requests: Iterator[Message]) -> None:
    """Runs each call as a task on one event loop."""
    import asyncio

    loop = asyncio.new_event_loop()
    tasks: dict[int, asyncio.Task[None]] = {}

    async def serve(request: Message) -> None:
        try:
            value = _invoke(adapter, request)
            value = await value if isinstance(value, Awaitable) else value
            response = _success(adapter, request["op"], value)
        except asyncio.CancelledError:
            response = {"result": "cancelled"}
        except Exception as error:
            response = _failure(request["op"], error)
        del tasks[request["id"]]
        _send(id=request["id"], **response)

    def dispatch(request: Message) -> None:
        if request["op"] != "cancel":
            tasks[request["id"]] = loop.create_task(serve(request))
        elif task := tasks.get(request["id"]):
            # Queued behind the task's first step, so that the library's call has started.
            loop.call_soon(task.cancel)

    threading.Thread(target=loop.run_forever, daemon=True).start()
    for request in requests:
        loop.call_soon_threadsafe(dispatch, request)


def run(adapter: Adapter) -> None:
    """Serves Locklab's requests until standard input ends."""
    # Whatever the library prints must not be mixed with the protocol.
    sys.stdout = sys.stderr
    code = getattr(adapter.acquire, "__code__", None)
    is_async = code is not None and code.co_flags & _COROUTINE_FLAG
    serve = _serve_with_asyncio if is_async else _serve_with_threads
    serve(adapter, map(json.loads, sys.stdin))
