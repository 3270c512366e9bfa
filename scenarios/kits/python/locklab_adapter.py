"""The Locklab adapter kit for lock libraries in Python.

Subclass `Adapter` and pass an instance to `run`:

    from locklab_adapter import Adapter, run
    import mylock

    class MyLock(Adapter):
        name, version, leases = "mylock", mylock.__version__, True

        def init(self, settings):
            self.client = mylock.connect(settings.endpoints[0])
            self.lease = settings.lease

        def acquire(self, lock, wait):
            return self.client.lock(lock, lease=self.lease, timeout=wait)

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
import os
import queue
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, NoReturn, TypeVar

# An old interpreter reaches this line only if it can parse the whole file.
if sys.version_info < (3, 9):
    sys.exit(f"Locklab's kit needs Python 3.9 or later, but the adapter runs on {sys.version.split()[0]}")

Message = dict[str, Any]
T = TypeVar("T")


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
        #: With `several_names` in adapter.toml: the locks that are held together with this one.
        self.also: list[str] = request.get("also", [])
        #: In `release`: leave the library's `with` block by an exception, and catch it.
        self.raises: bool = request.get("raises", False)
        #: Answers the request, and leaves the call to its thread. See `within`.
        self._abandon: Callable[[], None] | None = None


_call: contextvars.ContextVar[Call] = contextvars.ContextVar("call")


def current_call() -> Call:
    """Returns the call that the current method serves."""
    return _call.get()


class Adapter:
    """One client of a lock library. An exception other than `Refused` is an unknown outcome."""

    #: The library and its version.
    name, version = "?", "?"
    #: The lock of an unresponsive client expires. Set it to False if it ends with the connection.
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

    def acquire(self, lock: str, wait: float) -> Awaitable[Granted | bool | None] | Granted | bool | None:
        """Acquires a lock within `wait`. Otherwise it returns False, or raises `Refused`."""
        raise NotImplementedError

    def check(self, lock: str) -> Awaitable[bool | None] | bool | None:
        """Returns whether the lock is still held, or None if that is unknown."""
        if "check" in _lacks:
            return True
        raise NotImplementedError('implement `check`, or set `lacks = ["check"]` in adapter.toml')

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
#: Errors that indicate a bug where they are raised, and not a failed request.
_BUGS = (AttributeError, LookupError, NameError, NotImplementedError, TypeError)
#: The time in which `within` lets a free lock be granted, even without a wait.
_MIN_WAIT = 0.1

_lacks: list[str] = []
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


class _Abandoned(BaseException):
    """Ends a call whose request has already been answered."""


def within(wait: float, acquire: Callable[[], T], undo: Callable[[], object]) -> T:
    """Calls an `acquire` that has no timeout, and refuses the request after `wait`.

    If `acquire` succeeds later, `undo` runs on the same thread, and this function never returns.
    It needs `lacks = ["timed-acquire"]`. In an `async def` method, use `asyncio.wait_for`.
    """
    abandon, first = current_call()._abandon, threading.Lock()
    if abandon is None or "timed-acquire" not in _lacks:
        raise TypeError('`within` needs `lacks = ["timed-acquire"]`, and methods that are not async')
    timer = threading.Timer(max(wait, _MIN_WAIT), lambda: first.acquire(False) and abandon())
    timer.daemon = True
    timer.start()
    result: Any = False
    try:
        result = acquire()
    finally:
        timer.cancel()
        if not first.acquire(False):
            if result is not False:
                try:
                    undo()
                except Exception as error:
                    print(f"cannot release a late grant: {error!r}", file=sys.stderr)
            raise _Abandoned
    return result  # type: ignore[no-any-return]


def _invoke(adapter: Adapter, request: Message, abandon: Callable[[], None] | None = None) -> object:
    _call.set(Call(request))
    current_call()._abandon = abandon
    op = request["op"]
    if op == "init":
        if request["options"].pop("locklab_sources", False):
            __import__("locklab_sources").start()
        _lacks[:] = request["options"].get("lacks", [])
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
        if isinstance(value, int) and not value:
            return {"result": "refused", "definite": True}
        grant = value if value and not isinstance(value, int) else Granted()
        if not hasattr(grant, "token"):
            raise TypeError(f"`acquire` must return a boolean, None or Granted, not {value!r}")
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


def _origin(adapter: Adapter, error: BaseException) -> tuple[str, bool]:
    """Returns the line that raised an error, and whether it is in the adapter or the kit."""
    own = getattr(getattr(adapter.acquire, "__code__", None), "co_filename", None)
    place, is_own, trace = "the kit", True, error.__traceback__
    while trace:
        file = trace.tb_frame.f_code.co_filename
        if file != __file__:
            place, is_own = f"{os.path.basename(file)}:{trace.tb_lineno}", file == own
        trace = trace.tb_next
    return place, is_own


def _failure(adapter: Adapter, op: str, error: Exception) -> Message:
    if isinstance(error, Cancelled):
        return {"result": "cancelled"}
    if isinstance(error, Refused):
        return {"result": "refused", "definite": error.definite, "why": error.why}
    why = f"{type(error).__name__}: {error}"[:300]
    place, is_own = _origin(adapter, error)
    if is_own and isinstance(error, _BUGS):
        why = f"adapter bug at {place}: {why}"
    if op == "acquire":
        return {"result": "refused", "definite": False, "why": why}
    if op == "release":
        return {"result": "released", "outcome": "unknown", "why": why}
    is_known = op in ("check", "extend", "read", "write")
    return {"result": "unknown" if is_known else "failed", "why": why}


def _respond(adapter: Adapter, request: Message, abandon: Callable[[], None] | None = None) -> Message:
    try:
        return _success(adapter, request["op"], _invoke(adapter, request, abandon))
    except Exception as error:
        return _failure(adapter, request["op"], error)
    except SystemExit as error:
        _exit(adapter, error)


def _exit(adapter: Adapter, error: SystemExit) -> NoReturn:
    """Ends the process, as `sys.exit` would on an application's main thread."""
    place, is_own = _origin(adapter, error)
    print(f"{'adapter bug' if is_own else 'library error'} at {place}: {error!r}", file=sys.stderr, flush=True)
    os._exit(error.code if isinstance(error.code, int) else 1)


def _serve_with_threads(adapter: Adapter, requests: Iterator[Message]) -> None:
    """Runs each holder's calls on its own thread, if the adapter's features need that."""
    inboxes: dict[int, queue.SimpleQueue[Message]] = {}
    pending: dict[int, Message] = {}

    def answer(request: Message, response: Message) -> None:
        del pending[request["id"]]
        _send(id=request["id"], **response)

    def serve(holder: int, inbox: queue.SimpleQueue[Message]) -> None:
        def abandon() -> None:
            del inboxes[holder]
            answer(request, {"result": "refused", "definite": False, "why": "still waiting at the deadline"})

        try:
            for request in iter(inbox.get, None):
                answer(request, _respond(adapter, request, abandon))
        except _Abandoned:
            return

    for request in requests:
        has_threads = any(getattr(adapter, it, False) is True for it in ("concurrent", "cancels"))
        if request["op"] == "cancel":
            target = pending.get(request["id"])
            if target:
                _call.set(Call(target))
                adapter.cancel(target["lock"])
        elif request["op"] == "init" or not (has_threads or "timed-acquire" in _lacks):
            _send(id=request["id"], **_respond(adapter, request))
        else:
            holder = Call(request).holder
            if holder not in inboxes:
                inboxes[holder] = queue.SimpleQueue()
                threading.Thread(target=serve, args=(holder, inboxes[holder]), daemon=True).start()
            pending[request["id"]] = request
            inboxes[holder].put(request)


def _serve_with_asyncio(adapter: Adapter, requests: Iterator[Message]) -> None:
    """Runs all calls of a holder in one task, so that they share its context variables."""
    import asyncio

    loop = asyncio.new_event_loop()
    inboxes: dict[int, asyncio.Queue[Message]] = {}
    #: The task of each pending call, once the call has started.
    pending: dict[int, asyncio.Task[None] | None] = {}
    #: The loop keeps only weak references to its tasks.
    tasks: list[asyncio.Task[None]] = []
    initialized = contextvars.copy_context()

    async def serve(request: Message) -> None:
        nonlocal initialized
        task = pending[request["id"]] = asyncio.current_task()
        try:
            value = _invoke(adapter, request)
            value = await value if isinstance(value, Awaitable) else value
            response = _success(adapter, request["op"], value)
        except asyncio.CancelledError:
            response = {"result": "cancelled"}
        except Exception as error:
            response = _failure(adapter, request["op"], error)
        except SystemExit as error:
            _exit(adapter, error)
        # From Python 3.11, a task counts its cancellations.
        while getattr(task, "uncancel", int)():
            pass
        if request["op"] == "init":
            initialized = contextvars.copy_context()
        del pending[request["id"]]
        _send(id=request["id"], **response)

    async def serve_holder(inbox: asyncio.Queue[Message]) -> None:
        while True:
            try:
                await serve(await inbox.get())
            except asyncio.CancelledError:
                print("the library cancelled its holder's task", file=sys.stderr)

    def dispatch(request: Message) -> None:
        if request["op"] == "cancel":
            task = pending.get(request["id"])
            if task:
                task.cancel()
            elif request["id"] in pending:
                loop.call_soon(dispatch, request)
            return
        holder = 0 if request["op"] == "init" else Call(request).holder
        if holder not in inboxes:
            inboxes[holder] = asyncio.Queue()
            tasks.append(initialized.run(loop.create_task, serve_holder(inboxes[holder])))
        pending[request["id"]] = None
        inboxes[holder].put_nowait(request)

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
