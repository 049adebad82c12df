"""A stand-in for a payment provider, which fails on purpose. It knows nothing of shardbus.

POST /charges {"reference", "card", "amount"} and POST /refunds {"charge"} answer {"id"}. A request
that repeats an Idempotency-Key gets the first answer, or status 409 if its amount differs. The card
"declined" gets status 402. The card "transfer" gets 202, and its charge is reported to a webhook.
"""

from __future__ import annotations

import argparse
import json
import random
import sqlite3
import threading
import time
from contextlib import closing, suppress
from enum import Enum
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple
from urllib.parse import quote

from . import settings

WEBHOOK_ATTEMPTS = 600  # one a second


class Fault(Enum):
    ERROR = "answers 503 and does nothing"
    SLOW = "acts, and answers after the caller has given up"
    LOST_RESPONSE = "acts, and closes the connection without an answer"


class Entry(NamedTuple):
    id: int
    kind: str  # "charge", "decline" or "refund"
    reference: str
    amount: int


class Ledger:
    def __init__(self, path: str) -> None:
        self._lock = threading.Lock()
        self._db = sqlite3.connect(path, check_same_thread=False)
        self._db.execute("CREATE TABLE IF NOT EXISTS ledger "
                         "(id INTEGER PRIMARY KEY, kind, reference, amount, key UNIQUE)")

    def record(self, key: str | None, kind: str, reference: str, amount: int) -> Entry:
        """Adds an entry, unless there is one with this key."""
        with self._lock, self._db:
            known = self._select("key = ?", key)
            if known:
                return known[0]
            added = self._db.execute("INSERT INTO ledger VALUES (NULL, ?, ?, ?, ?)",
                                     (kind, reference, amount, key))
            return self._select("id = ?", added.lastrowid)[0]

    def charge(self, charge_id: int) -> Entry | None:
        with self._lock:
            return next(iter(self._select("kind = 'charge' AND id = ?", charge_id)), None)

    def entries(self) -> list[Entry]:
        with self._lock:
            return self._select("1")

    def _select(self, condition: str, *values: object) -> list[Entry]:
        query = f"SELECT id, kind, reference, amount FROM ledger WHERE {condition} ORDER BY id"
        return [Entry(*row) for row in self._db.execute(query, values)]


class PaymentService(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, address: str, ledger: Ledger, failure_rate: float = 0) -> None:
        host, _, port = address.rpartition(":")
        super().__init__((host, int(port)), Handler)
        self.ledger = ledger
        self.failure_rate = failure_rate

    def fault(self, request: dict[str, Any]) -> Fault | None:
        return random.choice(list(Fault)) if random.random() < self.failure_rate else None

    def apply(self, path: str, key: str | None, request: dict[str, Any]) -> Entry | None:
        if path == "/charges":
            kind = "decline" if request["card"] == "declined" else "charge"
            return self.ledger.record(key, kind, request["reference"], request["amount"])
        if path == "/refunds" and (charge := self.ledger.charge(request["charge"])):
            return self.ledger.record(key, "refund", charge.reference, charge.amount)
        return None

    def report(self, charge: Entry) -> None:
        """Calls the webhook until it answers, and then once more, as real providers may."""
        for _ in range(WEBHOOK_ATTEMPTS):
            time.sleep(1)
            with suppress(OSError, HTTPException):
                if call_webhook(charge) in (HTTPStatus.OK, HTTPStatus.UNPROCESSABLE_ENTITY):
                    call_webhook(charge)
                    return


def call_webhook(charge: Entry) -> int:
    """Returns the HTTP status."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": f"charge-{charge.id}"}
    if settings.WEBHOOK_TOKEN:
        headers["Authorization"] = f"Bearer {settings.WEBHOOK_TOKEN}"
    with closing(HTTPConnection(settings.GATEWAY, timeout=30)) as http:
        http.request("POST", f"/v1/order/{quote(charge.reference, safe='')}/paid",
                     json.dumps({"charge": charge.id, "amount": charge.amount}), headers)
        return http.getresponse().status


class Handler(BaseHTTPRequestHandler):
    server: PaymentService

    def do_POST(self) -> None:
        try:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        except (TypeError, ValueError):
            return self._answer(HTTPStatus.BAD_REQUEST)
        fault = self.server.fault(request)
        if fault is Fault.ERROR:
            return self._answer(HTTPStatus.SERVICE_UNAVAILABLE)
        entry = self.server.apply(self.path, self.headers["Idempotency-Key"], request)
        if fault is Fault.LOST_RESPONSE:
            return None
        if fault is Fault.SLOW:
            time.sleep(1.5 * settings.PAYMENT_TIMEOUT)
        if entry is None:
            return self._answer(HTTPStatus.NOT_FOUND)
        if request.get("amount", entry.amount) != entry.amount:
            return self._answer(HTTPStatus.CONFLICT)
        declined = entry.kind == "decline"
        if request.get("card") == "transfer" and not declined:
            threading.Thread(target=self.server.report, args=[entry], daemon=True).start()
            return self._answer(HTTPStatus.ACCEPTED)
        return self._answer(HTTPStatus.PAYMENT_REQUIRED if declined else HTTPStatus.OK, id=entry.id)

    def _answer(self, status: HTTPStatus, **body: int) -> None:
        with suppress(ConnectionError):  # the caller has given up
            self.send_response_only(status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ledger", help="the SQLite file of the ledger")
    parser.add_argument("--failure-rate", type=float, default=0.3, help="default: %(default)s")
    options = parser.parse_args()
    service = PaymentService(settings.PAYMENTS, Ledger(options.ledger), options.failure_rate)
    with suppress(KeyboardInterrupt):
        service.serve_forever()


if __name__ == "__main__":
    main()
