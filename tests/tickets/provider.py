"""The example's payment service with seeded faults, and with control over single charges."""

import collections
import contextlib
import random
import threading

from ports import free_port
from tickets.payment_service import Fault, Ledger, PaymentService

FAILURE_RATE = 0.3
FAULTY_ATTEMPTS = 3  # of one request; more would only test the patience for its backoff


class Provider(PaymentService):
    """`on_charge(order)` runs when a charge is in the ledger and has not been answered."""

    def __init__(self, seed):
        self.address = f"127.0.0.1:{free_port()}"
        super().__init__(self.address, Ledger(":memory:"), FAILURE_RATE)
        self.seed = seed
        self.faults = collections.Counter()
        self.on_charge = lambda order: None
        self._attempts = collections.Counter()
        self._withheld = {}
        self._lock = threading.Lock()

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def fault(self, request):
        """Depends on the seed, the order and the attempt, but not on the order of arrival."""
        order = request.get("reference") or self.ledger.charge(request["charge"]).reference
        step = "charge" if "reference" in request else "refund"
        with self._lock:
            attempt = self._attempts[order, step] = self._attempts[order, step] + 1
            chance = random.Random(f"{self.seed}/{order}/{step}/{attempt}")
            if attempt > FAULTY_ATTEMPTS or chance.random() >= self.failure_rate:
                return None
            fault = chance.choice(list(Fault))
            self.faults[fault] += 1
            return fault

    def apply(self, path, key, request):
        entry = super().apply(path, key, request)
        if entry.kind == "charge":
            if entry.reference in self._withheld:
                charged, answer = self._withheld[entry.reference]
                charged.set()
                answer.wait()
            else:
                self.on_charge(entry.reference)
        return entry

    @contextlib.contextmanager
    def withholding(self, order):
        """Charges this order but does not answer. Yields an event that is set at the charge."""
        charged, answer = self._withheld[order] = threading.Event(), threading.Event()
        try:
            yield charged
        finally:
            answer.set()
