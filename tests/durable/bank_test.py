"""Transfers through the outbox are applied exactly once, whatever fails."""

import nemesis
import pytest
from bank import Bank
from load import Load
from nodes import SHORT_LEASE, SHORT_TIMEOUT

ALL_FAULTS = [*nemesis.NODE_FAULTS, nemesis.kill_worker]
QUICK_FAULTS = [fault for fault in ALL_FAULTS if fault is not nemesis.pause_until_replaced]
SHARDS = 32


@pytest.mark.parametrize("accounts, transfers, senders, rest, faults", [
    pytest.param(20, 80, 8, 0.3, QUICK_FAULTS, id="paced"),
    pytest.param(50, 1000, 24, 0, QUICK_FAULTS, id="small", marks=pytest.mark.full),
    pytest.param(4, 10_000, 96, 0, ALL_FAULTS, id="hot", marks=pytest.mark.full),
    pytest.param(1000, 100_000, 192, 0, ALL_FAULTS * 3, id="large", marks=pytest.mark.full)])
def test_bank_conserves_money_under_faults(start, database, accounts, transfers, senders, rest,
                                           faults):
    # On a busy machine, many senders would exceed the short timeout without any fault.
    timeout = SHORT_TIMEOUT if senders < 100 else ()
    cluster = start(3, *SHORT_LEASE, *timeout, proxied=True, account_shards=SHARDS)
    database.record_write_order()
    bank = Bank(accounts)
    with Load(cluster, bank.transfer, senders, rest=rest) as load:
        nemesis.inject(cluster, load, faults, transfers)
    assert len(bank.accepted) >= transfers
    assert bank.errors, "no fault interrupted a transfer"
    bank.audit(cluster)
    database.check_epochs("account", SHARDS)
