"""Stored messages whose handlers raise, or kill their worker."""

import shardbus
from deployment import DURABLE, TIMEOUT, cases, ids
from waiting import wait_until

MAX_DEATHS = 5


@cases("one-durable", shape=DURABLE)
def test_a_policy_repeats_a_message_and_the_sender_hears_of_its_end(deploy):
    site = deploy()
    site.even(*(site.join(parts=["Hooked", "Retrying"], attempts=4) for _ in site))
    plan = {"recovers": ("flaky", 3, 4), "fails": ("flaky", 9, 4), "own": ("impatient", 9, 2),
            "rejects": ("refuse", None, 1)}
    for cart, (method, failures, _) in plan.items():
        site.call("sender", "send", to=cart, method=method, payload=failures)
    site.call("sender", "send", to="recovers", method="step", payload=2)
    wait_until(lambda: len(site.call("sender", "get")["notes"]) == 3, "the hook has run")
    site.wait_outboxes_empty()

    for cart, (_, _, attempts) in plan.items():
        assert site.notes(cart) == site.notes(cart)[:1] * attempts, cart
    assert site.read(plan) == [2, 0, 0, 0] and not any(site.read(plan, "notes"))
    letters = {one["id"]: shardbus.DeadLetter(**one) for one in site.call("sender", "get")["notes"]}
    assert letters["rejects"] == shardbus.DeadLetter("cart", "rejects", "refuse", None, "rejected",
                                                     "sold_out")
    assert (letters["fails"].payload, letters["fails"].error) == (9, "handler_failed")
    assert "the service is down" in letters["own"].text
    assert len(site.dead_letters()) == 3


@cases(shape=DURABLE)
def test_without_a_policy_the_first_failure_is_final(deploy):
    site = deploy()
    site.join()
    site.call("sender", "send", to="once", method="flaky", payload=1)
    wait_until(site.dead_letters)
    assert len(site.notes("once")) == 1


@cases(shape=DURABLE)
def test_a_policy_works_for_a_receiver_in_memory(deploy):
    seen = []

    @shardbus.host("mailer", 4, redelivery=shardbus.Redelivery(backoff=0.01))
    class Mailer:
        def __init__(self, ctx):
            self.ctx = ctx

        def mail(self):
            seen.append(self.ctx.message_id)
            assert len(seen) == 3

    site = deploy()
    site.join()
    site.worker(site.alive[-1], [Mailer])
    site.wait(types=["mailer"])
    site.call("sender", "send", to="m", method="mail", kind="mailer")
    site.wait_outboxes_empty()
    assert seen == seen[:1] * 3 and not site.dead_letters()


class Supervisor:
    """Restarts dead workers while a test waits, and fails it if too many die."""

    def __init__(self, site):
        self.site, self.deaths = site, 0
        self.workers = [site.join() for _ in site]
        site.even(*self.workers)

    def until(self, condition, what):
        wait_until(lambda: self._restart() or condition(), what, TIMEOUT)

    def results(self, asks):
        self.until(lambda: all(ask.done() for ask in asks), "the asks are answered")
        return [ask.result() for ask in asks]

    def _restart(self):
        for place, worker in enumerate(self.workers):
            if worker.process.poll() is not None:
                self.deaths += 1
                assert self.deaths <= MAX_DEATHS
                self.workers[place] = self.site.launch_worker(worker.on)


@cases(("one-durable", "reminder", 20, 0.02), shape=DURABLE,
       poison=("reminder", "periodic", "tell"), healthy=(20, 1000), lasts=(0.02, 0.2))
def test_a_poison_message_becomes_the_only_dead_letter(deploy, poison, healthy, lasts):
    site, carts = deploy(), ids(healthy)
    supervisor, retry = Supervisor(site), shardbus.RetryPolicy()

    def remind(some, method, **more):
        reminder = {"method": method, "seconds": 0.5, **more}
        return site.begin(some, "remind", reminder, retry=retry)

    asks = remind(carts[::2], "tick", payload=lasts)
    if poison == "tell":
        asks += remind(["sender"], "send", payload={"to": "bad", "method": "poison"})
    else:
        asks += remind(["bad"], "poison", periodic=poison == "periodic")
    supervisor.results(asks + remind(carts[1::2], "tick", payload=lasts))
    supervisor.until(site.dead_letters, "there is a dead letter")
    # A periodic reminder that was left running would be due before this one, and kill again.
    supervisor.results(remind(["bad"], "tick", seconds=1))
    supervisor.until(lambda: not any(row["outbox"] or row["reminders"]
                                     for row in site.stored("types")), "all reminders have run")

    print(f"{supervisor.deaths} deaths")
    assert [(one["id"], one["method"]) for one in site.dead_letters()] == [(b"bad", "poison")]
    assert set(site.read([*carts, "bad"])) == {1}


@cases(shape=DURABLE)
def test_the_forks_of_one_worker_die_as_different_processes(deploy):
    site = deploy()
    site.join(forks=MAX_DEATHS)
    site.alive[-1].client.entity("cart", "bad").enqueue("poison")
    letters = wait_until(site.dead_letters, "there is a dead letter", TIMEOUT)
    assert [one["method"] for one in letters] == ["poison"]
