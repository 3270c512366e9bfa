"""Stores an order for each POST. A client that gets no reply sends its order again."""

import os
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg


class Orders(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.reply(HTTPStatus.OK)

    def do_POST(self) -> None:
        reference = self.rfile.read(int(self.headers["Content-Length"])).decode()
        # A null key never conflicts, so the buggy form stores every retry.
        key = self.headers["Idempotency-Key"] if os.environ["FIXED"] == "1" else None
        with psycopg.connect(os.environ["DATABASE_URL"]) as db:
            db.execute(
                "INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", [reference, key]
            )
        self.reply(HTTPStatus.CREATED)

    def reply(self, status: HTTPStatus) -> None:
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


ThreadingHTTPServer(("", 3000), Orders).serve_forever()
