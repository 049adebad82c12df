"""The PUB port beside a PostgreSQL server that answers some calls late, or not at all."""

import threading

import pytest
from daemons import ctl
from orders import numbers, start
from proxy import Proxy
from waiting import wait_until

READ_OF_TIME = b"SELECT time_ms FROM shardbus."


class Interference(Proxy):
    """Holds answers with large events until `reads_pass` is set, and may cut reads of the time."""

    def __init__(self, postgres):
        self.reads_pass, self.read_is_held = threading.Event(), threading.Event()
        self.cuts_times, self.times_read, self.largest_answer = False, 0, 0
        super().__init__(postgres.port)
        self.url = postgres.new_database().replace(f":{postgres.port}/", f":{self.port}/")
        self.callback(self.reads_pass.set)

    def opened(self, connection):
        connection.answered = 0

    def forwarding(self, connection, inbound, data):
        connection.answered = 0 if inbound else connection.answered + len(data)
        self.largest_answer = max(self.largest_answer, connection.answered)
        if inbound and READ_OF_TIME in data:
            self.times_read += 1
            if self.cuts_times:
                connection.cut()
        elif not inbound and bytes(4096) in data:
            self.read_is_held.set()
            self.reads_pass.wait()


@pytest.fixture(name="database")
def fixture_database(postgres):
    with Interference(postgres) as proxy:
        yield proxy


def test_events_in_memory_pass_a_read_for_another_entity(database, cluster, sockets):
    node = start(cluster, database.url, "--store-timeout", "2m", "--lease-time", "10m")
    reader = sockets.sub(node.daemon, "order/")
    node.ask("order", "large", "add_megabytes", {"count": 20})
    wait_until(database.read_is_held.is_set)
    node.ask("order", "large", "add", {"value": 20})
    node.ask("order", "small", "add", {"value": 99})
    assert numbers(reader, 17) == [*range(16), 99]
    database.reads_pass.set()
    assert numbers(reader, 22)[17:] == list(range(16, 21))


def test_unsent_events_follow_their_shard_to_another_database(database, postgres, cluster, sockets,
                                                              monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    node = start(cluster, database.url, "--store-timeout", "2m")
    reader = sockets.sub(node.daemon, "order/large/")
    node.ask("order", "large", "add_megabytes", {"count": 22})
    wait_until(database.read_is_held.is_set)
    second = postgres.new_database().replace(f":{postgres.password}@", "@")
    first = database.url.replace(f":{database.port}/", f":{postgres.port}/")
    for words in (["add", "second", second], ["move", "order", "--to", "second"],
                  ["move", "order", "--drop-source"]):
        done = ctl("store", *words, "--store", first)
        assert done.returncode == 0, done.stderr
    for other in range(20):  # so that the node has noticed the move of each shard
        node.ask("order", str(other), "add", {"value": 0})
    database.reads_pass.set()
    assert numbers(reader, 22) == list(range(22))


def test_an_event_is_read_back_if_the_time_of_its_commit_is_unknown(database, cluster, sockets):
    node = start(cluster, database.url)
    reader = sockets.sub(node.daemon, "order/")
    database.cuts_times = True
    node.ask("order", "a", "add", {"value": 1})
    database.cuts_times = False
    node.ask("order", "a", "add", {"value": 2})
    assert numbers(reader, 2) == [1, 2] and database.times_read == 2
    stored = node.client.entity("order", "a").history(after=0)
    assert [one.cursor for one in stored] == [cursor for _, cursor, _ in reader.events]


def test_the_large_events_of_many_entities_are_read_a_few_at_a_time(database, cluster, sockets):
    node = start(cluster, database.url, "--store-timeout", "2m")
    reader = sockets.sub(node.daemon, "order/")
    database.cuts_times = True
    for entity in range(20):
        node.ask("order", str(entity), "add_megabytes", {"count": 2})
    database.reads_pass.set()
    assert sorted(numbers(reader, 40)) == [0] * 20 + [1] * 20
    assert 2_000_000 < database.largest_answer < 20_000_000


def test_an_erase_without_events_does_not_read_the_time(database, cluster, sockets):
    node = start(cluster, database.url)
    reader = sockets.sub(node.daemon, "order/")
    node.ask("order", "a", "add", {"value": 1})
    node.ask("order", "a", "erase")
    assert numbers(reader, 1) == [1] and database.times_read == 1
