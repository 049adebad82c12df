"""`@shardbus.define`: its defaults, its refusals, its description as a file, and `deploy`."""

import asyncio
import concurrent.futures
import inspect
import json
import subprocess
import sys
import urllib.error
import urllib.request
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Union

import pytest
import shardbus
from daemons import PATIENCE, SOURCE, environment
from described import described
from shardbus import payload_json
from shardbus.broker import Broker
from shardbus.testing import Cluster
from shardbus.worker import hosting
from stored_entity import record

APP = '''
import dataclasses, datetime, shardbus
print("imported")

@dataclasses.dataclass
class State:
    total: int = 0
    rate: float = 1.0
    key: bytes = b"a"
    since: datetime.timedelta = datetime.timedelta(days=-1)

@shardbus.define("wallet", shards=2, version=2)
class Wallet:
    state: State
    def add(self, amount: int, share: float = 0.1) -> int: return amount
    @shardbus.read_only(coalesce=True)
    def get(self) -> State: return self.state
'''
PYTHON = environment(PYTHONPATH=str(SOURCE / "bindings/python"), PYTHONDONTWRITEBYTECODE="1")
Card, Cash, Added = record("Card", last4=str), record("Cash", n=int), record("Added", amount=int)
Twin = record("Twin", n=int)
Payment = record("Payment", by=Union[Card, Cash])


@dataclass
class WalletState:
    total: int = 0


@dataclass
class OwnedState(WalletState):
    owner: str = ""


@dataclass
class RenamedState:
    balance: int = 0


@shardbus.define("wallet", shards=2)
class Wallet:
    state: WalletState
    left = []

    def __init__(self, ctx, bonus=0):
        self.ctx, self.bonus = ctx, bonus

    def add(self, amount: int) -> int:
        self.state.total += amount + self.bonus
        return self.state.total

    async def now(self) -> datetime:
        return self.ctx.now

    @shardbus.on_deactivate
    def note(self, reason):
        self.left.append(reason)


@shardbus.define("wallet", shards=2)
class OwnedWallet(Wallet):
    state: OwnedState

    def owner(self, name: str = "") -> str:
        self.state.owner = name or self.state.owner
        return self.state.owner


@shardbus.define("wallet", shards=2)
class RenamedWallet(Wallet):
    state: RenamedState


def test_a_defined_type_is_durable_and_leaves_memory_after_five_minutes():
    with Cluster([Wallet], recover=False) as cluster:
        wallet = cluster.entity(Wallet, "ann")
        assert wallet.call.add(5) == 5
        cluster.crash()
        assert wallet.call.add(1) == 6
        Wallet.left.clear()
        cluster.advance(299)
        assert Wallet.left == []
        cluster.advance(61)
        assert Wallet.left == ["idle"]
        assert wallet.call.add(1) == 7


def test_a_remembered_type_stays_in_memory():
    starts = []

    @shardbus.define("poller", shards=1, remember=True)
    class Poller:
        state: int

        @shardbus.on_activate
        def start(self):
            starts.append(self.state)

        def add(self):
            self.state += 1

    with Cluster([Poller], recover=False) as cluster:
        cluster.entity("poller", "a").ask("add")
        cluster.advance(400)
        cluster.crash()
        cluster.settle()
        assert starts == [0, 1]


def test_the_gateway_answers_a_wrong_argument_with_400_and_its_name():
    flags = ["--gateway-listen", "127.0.0.1:0"]
    with Cluster([Wallet], flags=flags) as cluster, pytest.raises(urllib.error.HTTPError) as failed:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            f"{cluster.broker.gateway}/v1/wallet/ann/add", b'"five"', PATIENCE)
    assert failed.value.code == 400
    assert "amount is 'five'; send an int" in failed.value.read().decode()


def test_the_class_chooses_the_persistence_and_an_option_wins():
    class Sourced:
        state: WalletState

        def apply(self, event: Added): ...

    def marked(base, **options):
        return shardbus.define("probe", **options)(type("Probe", (base,), {}))

    assert described(marked(Sourced)).items() >= {"persistence": "events", "defined": True}.items()
    assert described(marked(Sourced, persistence="state"))["persistence"] == "state"
    assert "idle_timeout_ms" not in marked(Wallet, idle_timeout=None).__shardbus_type__.settings
    assert "idle_timeout_ms" not in marked(Wallet, persistence="none").__shardbus_type__.settings
    assert not marked(Wallet, validate=False).__shardbus_type__.validate


def test_define_takes_the_options_of_host_and_names_mistakes():
    assert ["name", "shards", *hosting.Options.__annotations__] == list(
        inspect.signature(shardbus.host).parameters)
    with pytest.raises(shardbus.InvalidArgument, match="no option 'idle'.*idle_timeout"):
        shardbus.define("probe", idle=1)
    with pytest.raises(shardbus.InvalidArgument, match=r'write @shardbus.define\("TYPE"\)'):
        shardbus.define(Wallet)
    with pytest.raises(shardbus.InvalidArgument, match="declare `state: YourDataclass`"):
        shardbus.define("probe")(type("Stateless", (), {}))


def test_the_members_of_a_union_carry_their_names():
    @shardbus.define("till", shards=1, persistence="none")
    class Till:
        def echo(self, by: Union[Card, Cash]) -> Union[Card, Cash]:
            return by

        def wrap(self, by: Union[Card, Cash], port: shardbus.ReplyPort):
            port.send(Payment(by))

        def twins(self, it: Union[Cash, Twin]) -> str:
            return type(it).__name__

    with Cluster([Till]) as cluster:
        till = cluster.entity(Till, "a")
        assert till.ask("echo", {"n": 1}) == {"$type": "Cash", "n": 1}
        assert till.ask("wrap", Cash(1)) == {"by": {"$type": "Cash", "n": 1}}
        assert till.call.echo(Card("1")) == Card("1")
        assert till.call.twins(Twin(1)) == "Twin"


def test_a_caller_ignores_a_field_that_a_later_release_adds_to_a_reply_or_view():
    def release(decorator, name, state):
        @decorator(name, shards=1, persistence="state", view=True)
        class Viewed:
            __annotations__ = {"state": state}

            def touch(self) -> None:
                self.state.total += 1

            @shardbus.read_only
            def view(self) -> state:
                return self.state

        return Viewed

    old, new = (release(shardbus.define, "viewed", state) for state in (WalletState, OwnedState))
    with Cluster([new, release(shardbus.host, "hosted", OwnedState)]) as cluster:
        entity, expected = cluster.entity(old, "a"), WalletState(1)
        entity.call.touch()
        assert entity.call.view() == entity.ask("view", reply_type=WalletState) == expected
        assert asyncio.run(entity.ask_async("view", reply_type=WalletState)) == expected
        for options in ({}, {"reply_type": WalletState}):
            with entity.watch("view", **options) as watch:
                assert watch.next(PATIENCE) == expected
        assert [row.view for row in cluster.client.query(old, view_type=WalletState)] == [expected]
        with pytest.raises(shardbus.DecodeFailed, match="no field 'owner'"):
            cluster.entity("hosted", "a").ask("view", reply_type=WalletState)


def test_deploy_keeps_an_added_field_through_a_rollback():
    with Cluster([Wallet], arguments={Wallet: {"bonus": 100}}) as cluster:
        wallet = cluster.entity(OwnedWallet, "ann")
        assert wallet.call.add(1) == 101
        cluster.deploy([OwnedWallet])
        assert (wallet.call.add(1), wallet.call.owner("Ann")) == (202, "Ann")
        cluster.deploy([Wallet], arguments={Wallet: {}})
        assert wallet.call.add(1) == 203
        cluster.deploy([OwnedWallet])
        cluster.settle()
        assert (wallet.call.add(1), wallet.call.owner()) == (204, "Ann")


def test_an_added_parameter_beside_a_dict_is_removed_for_the_old_release():
    class Old(Wallet):
        def count(self, prices: dict[str, int]) -> int:
            return len(prices)

    class New(Wallet):
        def count(self, prices: dict[str, int], note: str = "") -> int:
            return len(prices)

    with Cluster([Old]) as cluster:
        cluster.deploy([New])
        cluster.deploy([Old])
        assert cluster.entity(New, "ann").call.count({"a": 1}, note="") == 1


def test_a_refused_deploy_names_the_field_and_changes_nothing():
    @shardbus.host("memory", shards=1)
    class InMemory(Wallet):
        pass

    with Cluster([Wallet, InMemory]) as cluster:
        assert [cluster.entity(kind, "ann").call.add(1) for kind in (Wallet, InMemory)] == [1, 1]
        with pytest.raises(shardbus.ConfigMismatch, match="`total`.*raise its version to 2"):
            cluster.deploy([RenamedWallet])
        cluster.deploy([OwnedWallet])
        assert [cluster.entity(kind, "ann").call.add(1) for kind in (Wallet, InMemory)] == [2, 2]


def test_a_raised_version_without_an_upgrade_is_refused():
    bare = shardbus.define("wallet", shards=2, version=2)(type("Bare", (Wallet,), {}))
    with Cluster([Wallet]) as cluster, pytest.raises(shardbus.ConfigMismatch, match="an upgrade"):
        cluster.deploy([bare])


def test_the_clock_begins_at_the_start_time_and_outlasts_a_deploy():
    start = datetime(2001, 2, 3, 4, 5, 6, 7000, timezone(timedelta(hours=2)))

    async def scenario():
        async with Cluster([Wallet], start=start) as cluster:
            assert await cluster.entity(Wallet, "ann").call_async.now() == start
            await cluster.advance_async(60)
            await cluster.deploy_async([OwnedWallet])
            return await cluster.entity(Wallet, "ann").call_async.now()

    assert asyncio.run(scenario()) == start + timedelta(minutes=1)
    with pytest.raises(shardbus.InvalidArgument, match="with a zone"):
        Cluster([Wallet], start=datetime(2030, 1, 1))


@pytest.mark.parametrize("how", ["start", "run", "serve"])
def test_a_worker_that_could_not_load_the_stored_data_fails_with_the_reason(tmp_path, how):
    flags = ["--store", f"sqlite:{tmp_path}/db", "--builtin-types=false"]

    def add(broker):
        with shardbus.Worker(broker.address, [Wallet]) as worker:
            worker.entity("wallet", "ann").ask("add", 1, PATIENCE)

    with Broker(flags) as broker:
        add(broker)
    # This broker reads the stored releases only when a worker offers the type.
    with Broker(flags) as broker, pytest.raises(shardbus.ConfigMismatch, match="wallet.*`total`"):
        worker = shardbus.Worker(broker.address, [RenamedWallet])
        if how == "start":
            add(broker)
            worker.start()
        elif how == "run":
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                try:
                    pool.submit(worker.run).result(PATIENCE)
                finally:
                    worker.stop()
        else:
            asyncio.run(asyncio.wait_for(worker.serve(), PATIENCE))


def describe(folder, *arguments):
    return subprocess.run([sys.executable, "-m", "shardbus", "describe", *arguments], cwd=folder,
                          env=PYTHON, capture_output=True, text=True, timeout=PATIENCE, check=False)


def test_describe_prints_the_release_that_the_worker_has(tmp_path, monkeypatch):
    (tmp_path / "described_app.py").write_text(APP)
    printed = describe(tmp_path, "described_app.py").stdout
    assert printed == describe(tmp_path, "described_app").stdout
    description = payload_json.to_msgpack(json.dumps(json.loads(printed)["wallet"]))
    monkeypatch.syspath_prepend(tmp_path)
    with Cluster([__import__("described_app").Wallet]) as cluster:
        node = cluster.entity("$node", "")
        checked = node.ask("check_release", {"type": "wallet", "description": description})
        running = node.ask("describe", {"type": "wallet"})
    assert (checked["release"], checked["number"]) == (running["release"], 1)


def test_describe_names_a_source_that_it_cannot_use(tmp_path):
    (tmp_path / "empty.py").touch()
    for source, code, text in (("absent.py", 2, "neither a file"), ("empty", 1, "no entities")):
        done = describe(tmp_path, source)
        assert (done.returncode, done.stdout) == (code, "") and text in done.stderr


@pytest.mark.parametrize("kind, is_shown", [(ValueError, True), (ConnectionError, False)])
def test_a_caller_sees_only_the_verdict_of_a_parameters_constructor(kind, is_shown):
    @dataclass
    class Coupon:
        code: str

        def __post_init__(self):
            raise kind("its text")

    @shardbus.define("till", shards=1, persistence="none")
    class Till:
        def redeem(self, coupon: Coupon):
            return coupon.code

    with Cluster([Till]) as cluster, pytest.raises(shardbus.DecodeFailed) as caught:
        cluster.entity("till", "a").ask("redeem", {"coupon": {"code": "x"}})
    assert ("its text" in str(caught.value)) == is_shown
