"""Random transfers, and their audit against the stored events."""

import asyncio
import collections
import itertools
import random
import time

import shardbus
from bank_worker import OPENING_BALANCE
from daemons import PATIENCE, SLOWER
from load import is_transient
from waiting import wait_until


class Bank:
    def __init__(self, accounts):
        self.names = [f"account-{number}" for number in range(accounts)]
        self.accepted = []  # (number, payer, payee, amount)
        self.errors = collections.Counter()
        self._numbers = itertools.count()

    async def transfer(self, client):
        """A step of a Load. Repeats one transfer under its operation id until it is answered."""
        number, amount = next(self._numbers), random.randint(1, 100)
        payer, payee = random.sample(self.names, 2)
        deadline = time.monotonic() + 2 * PATIENCE * SLOWER
        for attempt in itertools.count(1):
            try:
                accepted = await client.entity("account", payer).ask(
                    "transfer", {"number": number, "to": payee, "amount": amount},
                    timeout=min(2 * attempt, 10) * SLOWER, operation=f"transfer-{number}")
                break
            except shardbus.ShardbusError as error:
                self.errors[error.name] += 1
                if not is_transient(error) or time.monotonic() > deadline:
                    raise
                await asyncio.sleep(random.uniform(0, 0.1) * min(attempt, 10))
        if accepted:
            self.accepted.append((number, payer, payee, amount))
        return accepted

    def mark(self):
        """Gives a number between those of all earlier transfers and all later ones."""
        return next(self._numbers)

    def forget_lost(self, database):
        """Leaves transfers without a stored debit out of the audit, and gives their numbers."""
        debited = {event.value[0] for event in database.events("account") if event.value[2] < 0}
        lost = {number for number, *_ in self.accepted} - debited
        self.accepted = [one for one in self.accepted if one[0] in debited]
        return lost

    def audit(self, cluster):
        database = cluster.database
        # Before any read, which would activate the senders.
        wait_until(lambda: database.count("outbox") == 0, "the outbox drains", PATIENCE * SLOWER)
        assert database.count("dead_letters") == 0
        events = database.events("account")
        self._check_bookings(events)
        expected = dict.fromkeys(self.names, OPENING_BALANCE)
        for event in events:
            expected[event.id] += event.value[2]
            assert expected[event.id] >= 0, f"overdrawn by {event}"
        balances = cluster.alive[0].read("account", self.names)
        assert balances == expected
        assert sum(balances.values()) == OPENING_BALANCE * len(self.names)
        print(f"{len(self.accepted)} transfers, {len(events)} events, retried {dict(self.errors)}")

    def _check_bookings(self, events):
        """Each accepted transfer is booked once on either side, in order, and nothing else is."""
        surplus = collections.Counter((event.id, *event.value) for event in events)
        for number, payer, payee, amount in self.accepted:
            surplus.subtract([(payer, number, payee, -amount), (payee, number, payer, amount)])
        assert not {booking: count for booking, count in surplus.items() if count}
        sent, received = collections.defaultdict(list), collections.defaultdict(list)
        for event in events:
            number, other, change = event.value
            (sent[event.id, other] if change < 0 else received[other, event.id]).append(number)
        assert not {pair: (sent[pair], received[pair]) for pair in sent
                    if sent[pair] != received[pair]}
