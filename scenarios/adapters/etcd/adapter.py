"""etcd's lock service, used as its Go client's `concurrency.Session` and `Mutex` do: a lease that is kept
alive, and a key that lives as long. It needs nothing but Python."""

import base64
import http.client
import json
import select
import threading
import time
import urllib.request

from locklab_adapter import Adapter, Granted, Refused, lost, run


# The timing of the Go client (client/v3/lease.go), in seconds: how often it looks for renewals to send, how often it
# looks for expired leases, and how long it waits for the first renewal to be answered.
SEND_INTERVAL, EXPIRY_INTERVAL, FIRST_RENEWAL_TIMEOUT = 0.5, 1, 5


class Etcd(Adapter):
    name, version = "etcd lock service", "v3"
    leases = renews = tokens = True

    def init(self, settings):
        self.endpoints, self.ttl, self.locks = settings.endpoints, max(1, round(settings.lease)), {}
        self.idle = {endpoint: [] for endpoint in self.endpoints}
        with urllib.request.urlopen(f"http://{self.endpoints[0]}/version", timeout=5) as answer:
            self.version = json.load(answer)["etcdserver"]

    def connection(self, endpoint, within):
        """One that is idle and that the other end has not closed, or else a new one."""
        while True:
            try:
                connection = self.idle[endpoint].pop()
            except IndexError:
                return http.client.HTTPConnection(endpoint, timeout=within)
            if connection.sock and not select.select([connection.sock], [], [], 0)[0]:
                connection.sock.settimeout(within)
                return connection
            connection.close()

    def post(self, endpoint, path, within, body):
        """Asks one server, and keeps the connection open, as the Go client does."""
        connection = self.connection(endpoint, within)
        try:
            connection.request("POST", f"/v3/{path}", json.dumps(body))
            answer = connection.getresponse()
            said = answer.read()
            if answer.status != 200:
                raise OSError(said.decode())
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise OSError(error) from error
        self.idle[endpoint].append(connection)
        return json.loads(said)

    def ask(self, path, within, **body):
        """Asks one server after the other until one answers."""
        for number, endpoint in enumerate(list(self.endpoints)):
            try:
                return self.post(endpoint, path, within, body)
            except OSError:
                # Next time another one is asked first.
                self.endpoints = self.endpoints[1:] + self.endpoints[:1]
                # It may have been done: only what can be done twice is asked again.
                if path == "lock/lock" or number + 1 == len(self.endpoints):
                    raise

    def acquire(self, lock, wait):
        lease = self.ask("lease/grant", 1, TTL=self.ttl)["ID"]
        mine = {"lease": lease, "until": time.monotonic() + FIRST_RENEWAL_TIMEOUT, "over": threading.Event()}
        # It is kept alive while the client stands in line, too.
        for loop in (self.keep_alive, self.watch_deadline):
            threading.Thread(target=loop, args=(lock, mine), daemon=True).start()
        try:
            name = base64.b64encode(lock.encode()).decode()
            granted = self.ask("lock/lock", wait, name=name, lease=lease)
        except OSError as error:
            mine["over"].set()
            try:
                self.ask("lease/revoke", 1, ID=lease)  # takes the place in line along
            except OSError:
                raise error from None
            raise Refused(definite=True) from error
        mine["key"] = granted["key"]
        self.locks[lock] = mine
        return Granted(token=int(granted["header"]["revision"]))

    def keep_alive(self, lock, mine):
        """Renews the lease. Like the Go client, it counts the new lease from the response, not from the request."""
        due = 0
        while not mine["over"].wait(SEND_INTERVAL):
            if time.monotonic() < due:
                continue
            try:
                left = int(self.ask("lease/keepalive", 1, ID=mine["lease"])["result"].get("TTL", 0))
            except (OSError, KeyError):
                continue
            if left <= 0:
                self.expire(lock, mine)
            mine["until"], due = time.monotonic() + left, time.monotonic() + left / 3

    def watch_deadline(self, lock, mine):
        while not mine["over"].wait(EXPIRY_INTERVAL):
            if time.monotonic() > mine["until"]:
                self.expire(lock, mine)

    def expire(self, lock, mine):
        if not mine["over"].is_set():
            mine["over"].set()
            if "key" in mine:
                lost(lock)

    def check(self, lock):
        """Like `Session.Done`, this does not read the clock."""
        return not self.locks[lock]["over"].is_set()

    def release(self, lock):
        mine = self.locks[lock]
        was_held = not mine["over"].is_set()
        mine["over"].set()
        self.ask("lock/unlock", 1, key=mine["key"])
        self.ask("lease/revoke", 1, ID=mine["lease"])
        return was_held


run(Etcd())
