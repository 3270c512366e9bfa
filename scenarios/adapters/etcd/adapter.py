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
        began = time.monotonic()
        lease = self.ask("lease/grant", 1, TTL=self.ttl)["ID"]
        mine = {"lease": lease, "until": began + self.ttl, "over": threading.Event()}
        # It is kept alive while the client stands in line, too.
        threading.Thread(target=self.keep_alive, args=(lock, mine), daemon=True).start()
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
        while not mine["over"].wait(self.ttl / 3):
            asked = time.monotonic()
            try:
                left = int(self.ask("lease/keepalive", 1, ID=mine["lease"])["result"].get("TTL", 0))
                mine["until"] = asked + left if left > 0 else 0
            except OSError:
                pass
            if time.monotonic() > mine["until"]:
                mine["over"].set()
                if "key" in mine:
                    lost(lock)

    def check(self, lock):
        mine = self.locks[lock]
        return not mine["over"].is_set() and time.monotonic() < mine["until"]

    def release(self, lock):
        mine = self.locks.pop(lock)
        was_held = not mine["over"].is_set() and time.monotonic() < mine["until"]
        mine["over"].set()
        self.ask("lock/unlock", 1, key=mine["key"])
        self.ask("lease/revoke", 1, ID=mine["lease"])
        return was_held


run(Etcd())
