"""`shardbusctl dead-letters`: filters, redelivery and removal."""

import collections
import importlib
import json
import signal
import threading

import pytest
import shardbus
from daemons import BIN, PATIENCE, SOURCE, Daemon, Process, ctl, ctl_json
from keyed import fixture_keys  # noqa: F401
from waiting import wait_until


def outage(*_):
    raise RuntimeError("the bank is down")


class Bank:
    """The outside world. `on_payment(ctx, number)` decides how a payment ends."""

    def reset(self):
        self.on_payment = outage
        self.attempts = collections.defaultdict(list)

    def recover(self):
        self.on_payment = lambda ctx, number: None


BANK = Bank()


@shardbus.host("till", shards=4)
class Till:
    def __init__(self, ctx):
        self.ctx, self.paid = ctx, []

    def send(self, to, method, payments, size=0):
        for entity, number in payments:
            self.ctx.entity(to, entity).tell(method, {"number": number, "note": "x" * size})

    def pay_later(self):
        self.ctx.set_reminder("due", 0, "pay", {"number": 0, "note": ""})

    def pay(self, number, note):
        BANK.attempts[number].append((self.ctx.message_id, self.ctx.caller, len(note)))
        BANK.on_payment(self.ctx, number)
        self.paid.append(number)

    def get(self):
        return self.paid

    def save(self):
        return self.paid

    def load(self, paid):
        self.paid = paid


@shardbus.host("account", shards=4, persistence="state")
class Account(Till):
    pass


@shardbus.host("retried", shards=4, persistence="state",
               redelivery=shardbus.Redelivery(max_attempts=2, backoff=0.001))
class Retried(Till):
    pass


class Office:
    def __init__(self, node, bus, *flags):
        self.bus, self.words = bus, ("--node", node, "--timeout=60s", *flags)
        BANK.reset()
        ctl_json(*self.words, "wait", "--type=account")

    def run(self, *words):
        return ctl(*self.words, "dead-letters", *words)

    def result(self, *words):
        return ctl_json(*self.words, "dead-letters", *words)

    def letters(self, *words):
        return self.result("--all", *words)["dead_letters"]

    def left(self, *words):
        return [one["payload"]["number"] for one in self.letters(*words)]

    def count(self):
        types = ctl_json(*self.words, "store", "status")["types"]
        return sum(one["dead_letters"] for one in types)

    def fail(self, payments, to="account", method="pay", size=0):
        goal = self.count() + len(payments)
        self.bus.entity("account", "shop").ask(
            "send", {"to": to, "method": method, "payments": payments, "size": size}, PATIENCE)
        wait_until(lambda: self.count() == goal, "the payments are dead letters")

    def paid(self, entity, kind="account"):
        return self.bus.entity(kind, entity).ask("get", timeout=PATIENCE)


@pytest.fixture(name="served", scope="module")
def fixture_served(url):
    with (Daemon("--store", url) as daemon,
          shardbus.Worker(daemon.ready().address, [Till, Account, Retried]),
          shardbus.connect(daemon.address) as bus):
        yield daemon.address, bus


@pytest.fixture(name="office")
def fixture_office(served):
    office = Office(*served)
    office.result("--remove-through", "9" * 18)
    return office


@pytest.mark.parametrize("kind", ["account", "retried", "till"])
def test_a_letter_keeps_its_id_and_caller_and_runs_until_it_has_succeeded(office, kind):
    office.fail([["ann", 0]], kind)
    before, again = list(BANK.attempts[0]), f"--redeliver={office.letters()[0]['number']}"
    assert "the bank is down" in office.run(again).stderr
    BANK.recover()
    office.result(again)
    office.result(again)
    assert office.result("--redeliver-all")["removed"] == 1
    assert BANK.attempts[0] == before + before[:1] * 2
    assert (before[0][1].id, office.paid("ann", kind)) == ("shop", [0])


def test_a_reminder_keeps_its_id_and_has_no_caller(office):
    account = office.bus.entity("account", "reminded")
    account.ask("pay_later")
    wait_until(office.letters)
    BANK.recover()
    for _ in range(2):
        account.passivate()
        office.result(f"--redeliver={office.letters()[0]['number']}")
    first, second = BANK.attempts[0]
    assert (second, second[1], office.paid("reminded")) == (first, None, [0])


def test_a_letter_that_an_older_tool_has_redelivered_does_not_run_again(office):
    office.fail([["early", 0]])
    BANK.recover()
    (letter,) = office.letters()
    office.result(f"--redeliver={letter['number']}",
                  f"--operation=dead-letter-{letter['number']}-{letter['time_ms']}")
    office.bus.entity("account", "early").passivate()
    assert office.result("--redeliver-all")["removed"] == 1
    assert office.paid("early") == [0]


def test_filters_select_what_is_listed_and_removed(office, url):
    office.fail([["a", 0]])
    office.fail([["a", 1]], "till")
    office.fail([["b", 2]], "counter", "refund")
    office.fail([["b", 3], ["b", 4]])
    for flags, numbers in {"--type=account": [0, 3, 4], "--method=refund": [2], "--type=no": [],
                           "--error=no_such_method": [2], "--text=bank --id=b": [3, 4]}.items():
        assert office.left(*flags.split()) == numbers
    page = office.result("--type=account", "--limit=2", "--store", url)
    assert office.left("--type=account", f"--after={page['next']}") == [4]
    assert office.run("--remove-all", "--dry-run").stdout == "would remove 5\n"
    assert office.result("--remove-all", "--type", "")["removed"] == 0
    done = office.run("--remove-all", "--type=account", f"--through={page['next']}")
    assert (done.stdout, office.left()) == ("removed 2 of 2\n", [1, 2, 4])
    (failure,) = json.loads(office.run("--redeliver-all", "--type=counter", "--json").stdout)[
        "failures"]
    assert failure["error"] == "no_such_method"


@pytest.mark.parametrize("words", [
    "--remove-through=9 --type=a", "--remove=1 --dry-run", "--redeliver-all --remove-all",
    "--remove-all --limit=1", "--remove-all=false", "--remove-all --store=sqlite:absent",
    "--error=handler_faild", "--redeliver-all --operation=x", "--redeliver-all --parallel=0"])
def test_doubtful_commands_are_refused(served, words):
    assert ctl("dead-letters", *words.split(), node=served[0]).returncode == 2


def test_a_letter_that_fails_again_holds_up_its_entity_only(office):
    office.fail([["odd" if number % 2 else "even", number] for number in range(8)])
    BANK.on_payment = lambda ctx, number: number == 3 and outage()
    for matched, redelivered in ((8, 5), (3, 0)):
        done = office.run("--redeliver-all", "--json")
        result = json.loads(done.stdout)
        (failure,) = result.pop("failures")
        assert result == {"matched": matched, "redelivered": redelivered, "removed": redelivered,
                          "failed": 1, "skipped": 2}
        assert (done.returncode, office.left(), office.paid("odd")) == (1, [3, 5, 7], [1])
    assert [office.run(f"--remove={failure['number']}").returncode for _ in range(2)] == [0, 1]
    done = office.run("--redeliver-all")
    assert "0 of 2" in done.stderr and done.stdout == "redelivered 2 of 2, 0 failed, 0 skipped\n"
    assert (office.paid("odd"), office.paid("even")) == ([1, 5, 7], [0, 2, 4, 6])


@pytest.mark.parametrize("ending", [None, signal.SIGINT, signal.SIGKILL])
def test_a_second_run_takes_what_an_interruption_left_and_what_came_meanwhile(office, ending):
    entity, reached, resume = str(ending), threading.Event(), threading.Event()
    office.fail([[entity, number] for number in range(6)])

    def stall(_, number):
        if number == 6:
            outage()
        if number == 2:
            reached.set()
            resume.wait(PATIENCE)

    BANK.on_payment = stall
    with Process(BIN / "shardbusctl", *office.words, "dead-letters", "--redeliver-all") as run:
        assert reached.wait(PATIENCE)
        office.fail([[entity, 6]], "till")
        if ending:
            run.send(ending)
        resume.set()
        assert run.wait() == {None: 0, signal.SIGINT: 1, signal.SIGKILL: -9}[ending]
    if ending != signal.SIGKILL:
        assert office.paid(entity) + office.left() == list(range(7))
    BANK.recover()
    office.result("--redeliver-all")
    assert office.paid(entity) + office.paid(entity, "till") == list(range(7))
    assert {len(attempts) for attempts in BANK.attempts.values()} == {2}


@pytest.mark.full
@pytest.mark.parametrize("count, size", [(12_000, 0), (60, 1_000_000)])
def test_many_or_large_letters_keep_their_order(office, count, size):
    payments = [[f"{count}-{number % 30}", number] for number in range(count)]
    for first in range(0, count, count // 12):
        office.fail(payments[first:first + count // 12], size=size)
    BANK.recover()
    assert (office.result("--redeliver-all")["redelivered"], office.count()) == (count, 0)
    for first in range(30):
        assert office.paid(f"{count}-{first}") == list(range(first, count, 30))
    assert all(first == second for first, second in BANK.attempts.values())


def test_redelivery_needs_the_rights_and_keeps_to_the_rate(keys):
    caller, admin = keys.admit("caller", call={"*": ["*"]}), keys.admit("keeper", admin=True)
    both = keys.admit("both", admin=True, call={"account": ["pay"]}, rate=20)
    with (keys.daemon("--store=memory") as daemon,
          shardbus.Worker(daemon.ready().address, [Account], **keys.client()) as worker):
        flags = [f"--{name.replace('_', '-')}={path}" for name, path in keys.client().items()]
        office = Office(daemon.address, worker, *flags)
        office.fail([["ann", number] for number in range(30)])
        BANK.recover()
        for key, action in ((caller, "--remove-all"), (admin, "--redeliver-all")):
            done = keys.ctl("dead-letters", action, node=daemon.address, key=key)
            assert done.returncode == 1 and "not_authorised" in done.stderr
        keys.ctl_json("dead-letters", "--redeliver-all", node=daemon.address, key=both)
        assert (office.paid("ann"), office.count()) == (list(range(30)), 0)


@pytest.mark.full
def test_letters_of_an_older_node_wait_for_its_upgrade(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(SOURCE / "tests/compat")
    program = importlib.import_module("released").shardbusd("0.2.0")
    store = f"--store=sqlite:{tmp_path}/db"
    with Process(program, "--listen=tcp://127.0.0.1:0", store) as old:
        address = old.line().split("listen=")[1].split()[0]
        with shardbus.Worker(address, [Account]) as worker:
            office = Office(address, worker)
            office.fail([["ann", 0], ["ann", 1]])
            BANK.recover()
            for action in ("--redeliver-all", "--remove-all", "--remove=1"):
                done = office.run(action)
                assert done.returncode == 1 and "upgrade it" in done.stderr
            assert "new message id" in office.run("--redeliver=1").stderr
            assert (office.paid("ann"), office.left("--method=pay")) == ([0], [0, 1])
    message_id = BANK.attempts[1][0][0]
    with Daemon(store) as new, shardbus.Worker(new.ready().address, [Account]) as worker:
        office = Office(new.address, worker)
        BANK.recover()
        assert (office.result("--redeliver-all")["removed"], office.paid("ann")) == (2, [0, 1])
        assert [(one[0], one[1].id) for one in BANK.attempts[1]] == [(message_id, "shop")]
