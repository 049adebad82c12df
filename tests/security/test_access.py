"""What an admitted key may do: call, host, monitor and admin rights, reloads and reply ports."""

import itertools
import queue
import re

import msgpack
import pytest
import shardbus
from daemons import PATIENCE, SOURCE, run_daemon
from keyed import access_text, fixture_keys, reload  # noqa: F401
from raw_peer import ASK, ERROR, NO_SESSION, PING, PONG, REJECT, REPLY, ask, pack, tell, wait_until
from shardbus import NotAuthorised

ONE = {"amount": 1}
OFFER = 73
OPEN = ["where", "deduplicates"]
MONITOR = ["status", "members", "shards", "owners", "load", "plan", "moves", "history", "stats",
           "metrics", "latency", "store_status", "store_types"]
ADMIN = ["down", "order", "entities", "entity", "events", "traffic", "move_faults", "store_state",
         "store_events", "store_dead_letters", "store_remove_dead_letters", "store_part", "future",
         "queues", "give_up_queued"]


@shardbus.host("relay", shards=8)
class Relay:
    ports = queue.Queue()

    def __init__(self, ctx):
        self.ctx = ctx

    def call(self, type_name, method, payload=None):
        try:
            return self.ctx.entity(type_name, "c").ask(method, payload, PATIENCE)
        except NotAuthorised as error:
            return error.name

    def send(self, method, payload=None):
        self.ctx.entity("counter", "c").tell(method, payload)

    def hold(self, reply: shardbus.ReplyPort):
        self.ports.put(reply)

    def delegate(self, reply: shardbus.ReplyPort):
        self.ctx.entity("helper", "h").tell("answer", {"port": reply.address})


@shardbus.host("helper", shards=8)
class Helper:
    def __init__(self, ctx):
        self.ctx = ctx

    def answer(self, port):
        self.ctx.port(port).send("from the helper")


@shardbus.host("ledger", shards=8, persistence="state")
class Ledger:
    def __init__(self, ctx):
        self.ctx, self.sent = ctx, 0

    def send(self, method, payload=None):
        self.sent += 1
        self.ctx.entity("counter", "c").tell(method, payload)

    def save(self):
        return self.sent

    def load(self, sent):
        self.sent = sent


def connect(keys, node, key=None, **more):
    return shardbus.connect(node.address, timeout=PATIENCE, **keys.client(key), **more)


def worker(keys, node, key, *classes):
    return shardbus.Worker(node.address, classes, **keys.client(key))


def when_hosted(bus, type_name):
    def has_owner():
        try:
            return all(one.owner for one in bus.control().allocations(type_name))
        except shardbus.NoSuchType:
            return False

    wait_until(has_owner, f"{type_name} is hosted")
    return bus.entity(type_name, "e")


def denied(entity, method, payload=None):
    try:
        entity.ask(method, payload, PATIENCE)
    except shardbus.ShardbusError as error:
        assert not error.may_have_happened or not isinstance(error, NotAuthorised)
        return isinstance(error, NotAuthorised)
    return False


@pytest.mark.parametrize("route", ["any", pytest.param("owners", marks=pytest.mark.full)])
def test_call_rights_hold_on_every_route_to_every_owner(keys, route):
    shop = keys.admit("shop", call={"counter": ["add", "get"], "echo": ["*"], "*": ["delete"]})
    with (keys.cluster(names="ab") as nodes, connect(keys, nodes["b"]) as admin,
          connect(keys, nodes["a"], shop, route=route) as bus):
        ids = [str(number) for number in range(24)]
        assert {bus.control().owner_for("counter", one).owner for one in ids} == {"a", "b"}
        for one in ids:
            counter = bus.entity("counter", one)
            assert counter.ask("add", ONE) == 1
            assert all(denied(counter, name) for name in ("reset", "$passivate", "", "*", "Get"))
            assert denied(bus.entity("kv", one), "get") and denied(bus.entity("absent", one), "get")
            assert bus.entity("kv", one).ask("delete") is False
            assert bus.entity("echo", one).ask("anything", 1) == 1
            counter.tell("reset")
            counter.tell("add", ONE)
        with pytest.raises(NotAuthorised, match="24 denied"):
            bus.flush(PATIENCE)
        assert [bus.entity("counter", one).ask("get") for one in ids] == [2] * len(ids)
        assert [admin.entity("counter", one).ask("get") for one in ids] == [2] * len(ids)
        assert "shop" in nodes["a"].wait_for_line("security.denied")


def test_a_stored_tell_needs_the_right_to_call_its_method(keys):
    shop = keys.admit("shop", call={"counter": ["add", "get"]})
    with keys.daemon("--store", "memory") as node, connect(keys, node.ready(), shop) as bus:
        counter = bus.entity("counter", "c")
        counter.enqueue("add", ONE, PATIENCE)
        for type_name, method in (("counter", "reset"), ("kv", "add")):
            with pytest.raises(NotAuthorised, match=f"{type_name}.{method}"):
                bus.entity(type_name, "c").enqueue(method, None, PATIENCE)
        wait_until(lambda: counter.ask("get") == 1, "the allowed message is applied")


def test_shardbusctl_and_raw_clients_are_denied_too(keys):
    reader = keys.admit("reader", call={"counter": ["get"]})
    with keys.daemon("--name", "a") as node:
        node.ready()
        for command in (("ask", "counter", "c", "add", '{"amount": 1}'), ("status",),
                        ("tell", "counter", "c", "add", '{"amount": 1}'), ("cordon", "a")):
            done = keys.ctl(*command, node=node.address, key=reader)
            assert done.returncode == 1 and "not_authorised" in done.stderr, (command, done.stderr)
        for greets in (False, True):
            with keys.peer(node.address, reader) as peer:
                if greets:
                    peer.greet(name="admin")
                for flags in (0, 2):  # 2 marks an entity's message between nodes
                    peer.send(tell("c", "add", msgpack.packb(ONE), "counter", flags)
                              + ask(1, "c", "add", msgpack.packb(ONE), "counter", flags))
                    assert [peer.receive()[:4] for _ in range(2)] == [
                        [ERROR, 0, correlation, NotAuthorised.code] for correlation in (None, 1)]
        assert keys.ctl_json("ask", "counter", "c", "get", node=node.address,
                             key=reader) == {"reply": 0}
        assert keys.counted(node, "denied") >= 12


def test_the_right_to_call_is_enough_for_the_whole_call_path(keys):
    shop = keys.admit("shop", call={"counter": ["*"], "kv": ["*"], "relay": ["*"], "absent": ["*"]})
    with keys.daemon() as node, connect(keys, node.ready(), shop, route="owners") as bus:
        page = shardbus.ReadCache().wrap(bus.entity("kv", "page"), reads=["get"])
        page.ask("set", "text")
        assert page.ask("get") == "text"
        likes = shardbus.CommutativeKey(bus.entity("counter", "likes"), copies=4)
        for _ in range(8):
            likes.write("add", ONE)
        assert likes.read("get", merge=sum) == 8
        banner = shardbus.ReplicatedKey(bus.entity("kv", "banner"), copies=4)
        banner.write("set", "sale")
        assert banner.read("get") == "sale"
        assert bus.entity("kv", "new").activate() and bus.entity("kv", "new").shard_id() >= 0
        with pytest.raises(NotAuthorised):
            banner.place()
        with pytest.raises(shardbus.NoSuchType):
            shardbus.ReplicatedKey(bus.entity("absent", "a"), copies=2).read("get")
        with pytest.raises(shardbus.NoSuchType):
            bus.entity("absent", "a").shard_id()
        with worker(keys, node, keys.admin, Relay) as host:
            when_hosted(host, "relay")
            sent = bus.link.session.sessions[0].flushed
            retried = bus.entity("relay", "e").ask_future(
                "hold", timeout=PATIENCE, retry=shardbus.RetryPolicy(attempt_timeout=0.3))
            port = Relay.ports.get(timeout=PATIENCE)
            wait_until(lambda: bus.link.session.sessions[0].flushed >= sent + 3 or retried.done(),
                       "it has asked whether it may repeat, and repeated")
            port.send("late")
            assert retried.result() == "late"


def test_monitor_and_admin_rights_also_hold_for_other_nodes(keys):
    allowed = {"caller": OPEN, "watcher": OPEN + MONITOR, "operator": OPEN + MONITOR + ADMIN}
    holders = {"caller": keys.admit("caller", call={"*": ["*"]}, host=["*"]),
               "watcher": keys.admit("watcher", monitor=True),
               "operator": keys.admit("operator", admin=True)}
    with keys.cluster(names="ab") as nodes:
        for name, key in holders.items():
            with connect(keys, nodes["b"], key) as bus:
                for target in ("", "a"):
                    assert [method for method in OPEN + MONITOR + ADMIN
                            if not denied(bus.entity("$node", target), method)] == allowed[name]
                assert denied(bus.entity("echo", "e"), "echo") == (name != "caller")
                order = {"order": "cordon", "node": "b"}
                if name != "operator":
                    bus.entity("$node", "a").tell("order", order)
                assert denied(bus.entity("$node", "a"), "order", order) == (name != "operator")
            cordoned = keys.inspect(nodes["a"], "moves")["cordoned"]
            assert cordoned == (["b"] if name == "operator" else [])
        with pytest.raises(NotAuthorised):
            worker(keys, nodes["a"], holders["operator"], Relay).start(PATIENCE)


def test_a_worker_hosts_only_its_types(keys):
    key = keys.admit("host", host=["relay"])
    with keys.daemon() as node, connect(keys, node.ready()) as admin:
        with pytest.raises(NotAuthorised, match="helper"):
            worker(keys, node, key, Relay, Helper).start(PATIENCE)
        with keys.peer(node.address, key) as peer:
            peer.greet("worker", types=[["relay", 8]], credit=[256, 1 << 20])
            for name, shards in (("helper", 8), ("counter", 256)):
                peer.send(pack(OFFER, 0, None, [[name, shards]]))
                assert peer.receive(REJECT)[3]["code"] == NotAuthorised.code
            with pytest.raises(shardbus.NoSuchType):
                admin.control().allocations("helper")


def test_a_worker_needs_the_right_for_its_own_calls(keys, caplog):
    key = keys.admit("host", host=["relay"], call={"counter": ["add", "get"]})
    with (keys.cluster(names="ab") as nodes, connect(keys, nodes["a"]) as admin,
          worker(keys, nodes["b"], key, Relay) as host):
        relay = when_hosted(admin, "relay")
        assert relay.ask("call", {"type_name": "counter", "method": "add", "payload": ONE}) == 1
        for type_name, method in (("counter", "reset"), ("kv", "get"), ("relay", "hold"),
                                  ("$node", "status")):
            assert relay.ask("call", {"type_name": type_name, "method": method}) == "not_authorised"
        relay.ask("send", {"method": "reset"})
        with pytest.raises(NotAuthorised):
            host.flush(PATIENCE)
        assert "a tell was denied" in caplog.text
        assert relay.ask("call", {"type_name": "counter", "method": "get"}) == 1


def test_a_durable_workers_outbox_needs_the_right_too(keys):
    key = keys.admit("host", host=["ledger"], call={"counter": ["add"]})
    with (keys.daemon("--store", f"sqlite:{keys.folder}/data.db") as node,
          connect(keys, node.ready()) as admin, worker(keys, node, key, Ledger)):
        ledger, counter = when_hosted(admin, "ledger"), admin.entity("counter", "c")
        ledger.ask("send", {"method": "add", "payload": ONE}, PATIENCE)
        wait_until(lambda: counter.ask("get") == 1, "the outbox is delivered")
        with pytest.raises(shardbus.ShardbusError, match="not_authorised|may not"):
            ledger.ask("send", {"method": "reset"}, PATIENCE)
        ledger.ask("send", {"method": "add", "payload": {"amount": 10}}, PATIENCE)
        assert wait_until(lambda: (total := counter.ask("get")) >= 10 and total, "it adds") == 11
        assert keys.counted(node, "denied") == 1


def test_a_reload_changes_the_rights_of_open_sessions(keys):
    key = keys.admit("shop", call={"counter": ["get"]}, monitor=True)
    with keys.daemon() as node, connect(keys, node.ready(), key) as bus:
        def denials():
            return [denied(bus.entity(name, ""), method) for name, method in
                    (("counter", "get"), ("counter", "reset"), ("$node", "status"))]

        assert denials() == [False, True, False]
        keys.change("shop", call={"counter": ["reset"]}, monitor=False)
        assert denials() == [False, True, False]
        reload(node)
        assert denials() == [True, False, True]
        keys.clients["renamed"] = {**keys.clients.pop("shop"), "call": {}, "admin": True}
        keys.write()
        reload(node)
        assert denials() == [True, True, False]
        assert not bus.link.session.counters["sessions_lost"]


@pytest.mark.parametrize("lost", ["right", "key"])
def test_a_worker_that_loses_its_right_or_key_is_detached_and_says_so(keys, caplog, lost):
    key = keys.admit("host", host=["relay", "helper"])
    with (keys.daemon() as node, connect(keys, node.ready()) as admin,
          worker(keys, node, key, Relay), keys.peer(node.address, key) as raw):
        raw.greet("worker", types=[["helper", 8]], credit=[256, 1 << 20])
        relay = when_hosted(admin, "relay")
        held = relay.ask_future("hold", timeout=PATIENCE)
        port = Relay.ports.get(timeout=PATIENCE)
        keys.change("host", **({"host": []} if lost == "right" else {"keys": [keys.make("new")]}))
        reload(node)
        port.send("after the revocation")
        assert isinstance(held.exception(), shardbus.UnknownOutcome)
        assert raw.receive(NO_SESSION)[3]["code"] == NotAuthorised.code
        wait_until(lambda: any(one.levelname == "WARNING" and "not_authorised" in one.getMessage()
                               for one in caplog.records), "the worker reports it")


def test_a_bad_file_keeps_the_old_rules(keys):
    shop, later = keys.admit("shop", call={"echo": ["*"]}), keys.make("later")
    wanted = access_text({"later": {"keys": [later], "admin": True}})
    with keys.daemon() as node, connect(keys, node.ready(), shop) as bus:
        for text in ("", wanted[:-3], wanted + "admn = true\n", wanted + 'rate = "fast"\n',
                     wanted.replace("version = 1", "version = 2"), "\0\xff",
                     wanted + f'[clients.twice]\nkeys = ["{later.public}"]\n',
                     wanted + f'[clients.short]\nkeys = ["{shop.secret[:39]}"]\n',
                     f'secret-key = "{shop.secret}" oops', None):
            if text is None:
                keys.access_file.unlink()
            else:
                keys.access_file.write_text(text)
            assert "access.toml" in reload(node, succeeds=False)
            assert bus.entity("echo", "e").ask("echo", 1) == 1
            with pytest.raises(NotAuthorised):
                connect(keys, node, later)
        assert shop.secret[:30] not in "".join(node.lines())
        connect(keys, node, shop).close()
        keys.access_file.write_text(wanted)
        reload(node)
        connect(keys, node, later).close()


def test_a_worker_cannot_answer_an_ask_that_it_was_not_given(keys):
    honest, thief = keys.admit("honest", host=["relay"]), keys.admit("thief", host=["decoy"])
    with (keys.cluster(names="ab") as nodes, connect(keys, nodes["a"]) as admin,
          worker(keys, nodes["b"], honest, Relay), keys.peer(nodes["b"].address, thief) as peer):
        peer.greet("worker", types=[["decoy", 1]], credit=[256, 1 << 20])
        relay, decoy = when_hosted(admin, "relay"), when_hosted(admin, "decoy")
        with connect(keys, nodes["b"]) as near:
            for bus in (admin, near):
                victims, known = [], []
                for _ in range(4):
                    bus.entity(decoy.type, "e").ask_future("any", timeout=PATIENCE)
                    known.append(peer.receive(ASK)[2])
                    asked = bus.entity(relay.type, "e").ask_future("hold", timeout=PATIENCE)
                    victims.append((asked, Relay.ports.get(timeout=PATIENCE)))
                guesses = {(node, guess) for node, slot in known for step in range(1, 9)
                           for shift in (0, 16, 24, 32) for guess in
                           (step - 1, slot + (step << shift), slot - (step << shift))
                           if 0 <= guess < 2**53}
                for guess in guesses:
                    peer.send(pack(REPLY, 0, list(guess), msgpack.packb("forged")))
                peer.send(pack(PING, 0, None))
                peer.receive(PONG)
                for _, port in victims:
                    port.send("honest")
                assert [asked.result() for asked, _ in victims] == ["honest"] * 4


@pytest.mark.full
def test_a_forwarded_reply_port_still_works(keys):
    first = keys.admit("first", host=["relay"], call={"helper": ["answer"]})
    second = keys.admit("second", host=["helper"])
    with (keys.cluster(names="ab") as nodes, worker(keys, nodes["a"], first, Relay),
          worker(keys, nodes["b"], second, Helper),
          connect(keys, nodes["a"]) as near, connect(keys, nodes["b"]) as far):
        for bus in (near, far):
            when_hosted(bus, "helper")
        for bus in (near, far):
            assert when_hosted(bus, "relay").ask("delegate", timeout=PATIENCE) == "from the helper"


def test_the_access_file_of_the_manual_is_valid(keys):
    page = (SOURCE / "lib/docs/deploy/security.md").read_text()
    text = page.partition("```toml\n")[2].split("```")[0]
    numbers = itertools.count()
    keys.access_file.write_text(
        re.sub("PUBLIC KEY", lambda _: keys.make(f"key{next(numbers)}").public, text))
    done = run_daemon(*keys.options(), "--check-config")
    assert done.returncode == 0 and next(numbers) == 4, done.stderr


def test_a_purge_needs_the_right_admin(keys):
    caller = keys.admit("caller", call={"*": ["*"]}, monitor=True)
    operator = keys.admit("operator", admin=True)
    with keys.cluster("--store", "memory", "--builtin-persistence", "state", names="a") as nodes:
        with connect(keys, nodes["a"], caller) as bus:
            counter = bus.entity("counter", "ann")
            assert counter.ask("add", {"amount": 1}, operation="once") == 1
            assert denied(counter, "$purge") and denied(bus.entity("$node", ""), "purge")
            with connect(keys, nodes["a"], operator) as admin:
                purged = admin.entity("$node", "").ask("purge", {"type": "counter", "id": "ann"})
            assert (purged["state"], purged["replies"], counter.ask("get")) == (True, 1, 0)
