"""One lost database of several is restored from a backup, while the others keep their data."""

import subprocess

import pytest
import shardbus
from bank_worker import OPENING_BALANCE
from counter_load import HALF, ONE, ask_all, ids, summary
from daemons import BIN, SOURCE, ctl, ctl_json, read_line, run_daemon
from foreign_server import refusing
from nodes import SHORT_LEASE
from postgres import program
from several import contents, sql, without_password
from stored import BUILTIN_SHARDS, Database
from waiting import wait_until

LOW, HIGH = ids(20, low=True), ids(20, low=False)
NAMES = LOW + HIGH
EITHER = pytest.mark.parametrize("lost", ["first", "second"])


@pytest.fixture
def archive(tmp_path):
    return tmp_path / "archive"


@pytest.fixture
def node(start, several, archive):
    """LOW is in `second` and HIGH in `first`. Each counter is 1 in the archive, and 2 now."""
    member = start(1, *SHORT_LEASE)[1]
    ask_all(member, NAMES, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    several.store("backup", archive)
    ask_all(member, NAMES, "add", ONE)
    return member


def name_of(database):
    return database.url.rpartition("/")[2]


def wipe(database):
    database.server.sql(f"DROP DATABASE {name_of(database)} WITH (FORCE)")
    database.server.sql(f"CREATE DATABASE {name_of(database)}")


def in_shards(first, last):
    return [name for name in NAMES
            if first <= shardbus.shard_of(name.encode(), BUILTIN_SHARDS) <= last]


def check_counters(node, restored, others=2):
    counts = dict.fromkeys(NAMES, others) | dict.fromkeys(restored, 1)
    assert ask_all(node, NAMES, "get") == counts
    assert ask_all(node, NAMES, "add", ONE) == {name: n + 1 for name, n in counts.items()}
    assert summary(node)["entities"] == len(NAMES)


@pytest.mark.parametrize("lost, lose", [("second", wipe), *(
    pytest.param(*case, marks=pytest.mark.full)
    for case in [("first", wipe), ("first", Database.clear), ("second", Database.clear)])])
def test_only_the_lost_database_goes_back(node, several, archive, lost, lose):
    gone, kept, names = ((several.first, several.second, HIGH) if lost == "first"
                         else (several.second, several.first, LOW))
    epoch, rows = gone.lease("counter", names[0]).epoch, contents(kept)
    before = several.store("databases")
    lose(gone)
    assert "are lost" in several.store("restore", archive, "--database", lost)["warning"]
    assert contents(kept) == rows and gone.count("entities") == len(names)
    check_counters(node, names)
    assert gone.lease("counter", names[0]).epoch > epoch
    after = several.store("databases")
    assert (after["placement"], after["moves"]) == (before["placement"], before["moves"])
    assert "not empty" in several.refusal("restore", archive, "--database", lost)


@pytest.mark.full
@pytest.mark.parametrize("lost, shards", [
    ("first", (192, 255)), ("second", (0, 63)), ("third", (64, 191))])
def test_shards_that_moved_since_the_backup(node, several, archive, lost, shards):
    several.third = Database(several.second.server)
    several.store("add", "third", without_password(several.third))
    several.store("move", "counter", "--drop-source")
    several.store("move", "counter", "--to", "third", "--shards", "64-191")
    wipe(getattr(several, lost))
    several.store("restore", archive, "--database", lost)
    assert several.placement("counter") == {"first": "192-255", "second": "0-63", "third": "64-191"}
    check_counters(node, in_shards(*shards))
    counts = ask_all(node, NAMES, "get")
    several.store("move", "counter", "--rollback")
    several.store("move", "counter", "--drop-source")
    several.store("remove", "third")
    assert node.stop() == 0
    assert ask_all(node.start(), NAMES, "get") == counts


@pytest.mark.full
@EITHER
@pytest.mark.parametrize("cut_over", [False, True])
def test_a_loss_during_a_move(node, several, archive, lost, cut_over):
    several.store("move", "counter", "--drop-source")
    several.kill_move("counter", "--to", "second", "--rest", "10s", at="copying")
    if cut_over:
        [[unfinished]] = sql(several.first, "SELECT content FROM shardbus.directory")
        several.store("move", "counter", "--resume")
        for database in (several.first, several.second):
            sql(database, f"UPDATE shardbus.directory SET content = '{unfinished}'")
    wipe(getattr(several, lost))
    several.store("restore", archive, "--database", lost)
    several.store("move", "counter", "--resume")
    assert several.placement("counter") == {"second": "0-255"}
    in_second = set(NAMES if cut_over else LOW)
    check_counters(node, in_second if lost == "second" else set(NAMES) - in_second)


@pytest.mark.full
def test_a_replacement_at_another_url_stays_in_use_when_the_old_one_returns(node, several, archive):
    several.store("move", "counter", "--drop-source")
    old, new = Database(several.second.server), Database(several.second.server)
    several.store("add", "third", without_password(old))
    several.store("move", "counter", "--to", "third", "--shards", "0-127")
    rows = contents(old)
    old.server.sql(f"ALTER DATABASE {name_of(old)} ALLOW_CONNECTIONS false")
    restore = ("restore", archive, "--database", "third", "--into", without_password(new))
    assert "cannot tell" in several.try_store(*restore).stderr
    # Unlike ALTER DATABASE, this hides it from new connections while the node keeps its own.
    rename = "UPDATE pg_database SET datname = '{}', datallowconn = true WHERE datname = '{}'"
    old.server.sql(rename.format("hidden", name_of(old)))
    several.store(*restore)
    old.server.sql(rename.format(name_of(old), "hidden"))
    node.daemon.wait_for_log("store.closed")
    check_counters(node, LOW)
    assert contents(old) == rows
    assert "another database" in several.refusal("add", "third", without_password(old))


@pytest.mark.full
def test_a_backup_from_before_the_second_database(start, several, archive):
    node = start(1, *SHORT_LEASE)[1]
    ask_all(node, NAMES, "add", ONE)
    several.store("backup", archive)
    several.add()
    [[added]] = sql(several.second, "SELECT content FROM shardbus.directory")
    several.store("move", "counter", *HALF)
    # Release 0.2 never updates the copy.
    sql(several.second, f"UPDATE shardbus.directory SET version = 1, content = '{added}'")
    ask_all(node, NAMES, "add", ONE)
    wipe(several.first)
    command = ("restore", archive, "--database", "first")
    assert "--survivor" in several.refusal(*command)
    several.store(*command, "--survivor", without_password(several.second))
    assert several.placement("counter") == {"first": "128-255", "second": "0-127"}
    check_counters(node, HIGH)


@pytest.mark.full
@EITHER
@pytest.mark.parametrize("table", ["reminders", "away"])
def test_a_killed_restore_is_repeated(node, several, archive, lost, table):
    gone = getattr(several, lost)
    wipe(gone)
    fixture = SOURCE / "tests/store/fixtures/backup-v1.sbb"
    ctl_json("store", "restore", fixture, "--store", gone.url)  # for its schema
    sql(gone, "INSERT INTO shardbus.restores VALUES ('shardbus')")
    command = ("restore", archive, "--database", lost)
    with subprocess.Popen([program("psql"), "-XqAt", gone.url], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as psql:
        print(f"BEGIN; LOCK shardbus.{table}; SELECT 1;", file=psql.stdin, flush=True)
        read_line(psql.stdout, "psql")
        with subprocess.Popen([BIN / "shardbusctl", "store", *command,
                               "--store", several.first.url]) as tool:
            wait_until(lambda: sql(gone, "SELECT 1 FROM pg_locks WHERE NOT granted"), "the lock")
            assert "is working on" in several.refusal(*command)
            tool.kill()
    names, others = (HIGH, LOW) if lost == "first" else (LOW, HIGH)
    assert set(ask_all(node, others, "add", ONE).values()) == {3}
    with pytest.raises(shardbus.StoreUnavailable):
        node.ask("counter", names[0], "get")
    assert "has not finished" in run_daemon("--listen", "tcp://127.0.0.1:0",
                                            "--store", gone.url).stderr
    several.store(*command)
    check_counters(node, names, others=3)


@pytest.mark.full
def test_messages_for_other_databases_age_and_dead_letters_stay_apart(node, several, archive):
    assert node.stop() == 0
    counter = "FROM shardbus.types WHERE name = 'counter'"
    for number, receiver in enumerate((LOW[1], HIGH[0])):
        sql(several.second, f"INSERT INTO shardbus.outbox SELECT type, '{LOW[0]}', {number}, 0, 5, "
                            f"layout, name, '{receiver}', 'add', '', '' {counter}")
    for code, database in enumerate((several.first, several.second)):
        sql(database, f"INSERT INTO shardbus.dead_letters SELECT type, '{LOW[0]}', 1, {code}, '', "
                      f"1, 1, 'echo', 'b', 'm', '', '' {counter}")
    archive.unlink()
    several.store("backup", archive)
    for code, lost in enumerate(("first", "second")):
        gone = getattr(several, lost)
        wipe(gone)
        several.store("restore", archive, "--database", lost)
        assert sql(gone, "SELECT code FROM shardbus.dead_letters") == [[str(code)]]
    [near], [far] = sql(several.second, "SELECT created_ms FROM shardbus.outbox ORDER BY sequence")
    assert int(far) <= 5 < int(near)


@pytest.mark.full
def test_a_delivered_message_is_lost_and_a_waiting_one_arrives(start, several, archive):
    node = start(2, *SHORT_LEASE, account_shards=2)[1]
    payer, payee = (next(name for name in NAMES if shardbus.shard_of(name.encode(), 2) == shard)
                    for shard in (0, 1))

    def pay(amount):
        assert node.ask("account", payer, "transfer", {"number": 0, "to": payee, "amount": amount})

    def changes():
        wait_until(lambda: several.first.count("outbox") == 0, "an empty outbox")
        return [one - OPENING_BALANCE for one in node.read("account", [payer, payee]).values()]

    pay(1)
    assert changes() == [-1, 1]
    several.add()
    several.store("move", "account", "--to", "second", "--shards", "1")
    several.store("backup", archive)
    pay(10)
    assert changes() == [-11, 11]
    wipe(several.second)
    pay(100)
    several.store("restore", archive, "--database", "second")
    assert changes() == [-111, 101]


@pytest.mark.full
def test_a_server_that_answers_is_lost_only_without_the_database(node, several, archive, tmp_path):
    first, second = several.first.server, several.second.server
    with (tmp_path / "pgpass").open("a") as passwords:
        passwords.write(f"*:{first.port}:*:*:{first.password}\n")
    restore = ("restore", archive, "--database", "second", "--into",
               without_password(Database(first)))
    second.stop()
    try:
        for full_or_starting in ("53300", "57P03"):
            with refusing(full_or_starting, second.port):
                assert "cannot tell" in several.refusal(*restore)
        with refusing("3D000", second.port):
            several.store(*restore)
    finally:
        second.start()


@pytest.mark.full
def test_mistakes_change_nothing(node, several, archive, tmp_path):
    def refusal(*flags, file=archive):
        return several.refusal("restore", file, *flags)

    before = several.store("databases"), contents(several.first)
    spare = without_password(Database(several.second.server))
    first, second = ("--database", "first"), ("--database", "second")
    assert "not lost" in refusal(*second, "--into", spare)
    assert "cannot tell" in ctl("store", "restore", archive, *first, "--store", spare).stderr
    with (tmp_path / "pgpass").open("a") as passwords:
        passwords.write(f"*:{several.first.server.port}:*:*:{several.first.server.password}\n")
    assert "not lost" in ctl("store", "restore", archive, *first, "--store", spare).stderr
    assert "not empty" in refusal(*first)
    wipe(several.second)
    for name in ("secnod", ""):
        assert "first, second" in refusal("--database", name)
    assert "--cluster" in refusal(*second, "--cluster", "typo")
    assert "--database" in refusal("--into", spare)
    assert "leave out --into" in refusal(*first, "--into", spare)
    assert "only for" in refusal(*second, "--survivor", spare)
    assert "was not added" in refusal(*first, "--survivor", spare)
    assert "password file" in refusal(*second, "--into", several.second.url)
    assert "not PostgreSQL" in refusal(*second, "--into", f"sqlite:{tmp_path}/db")
    assert "not empty" in refusal(*second, "--into", without_password(several.first))
    (tmp_path / "cut").write_bytes(archive.read_bytes()[:-1])
    assert "store_corrupt" in refusal(*second, file=tmp_path / "cut")
    ctl_json("store", "restore", archive, "--store", spare, "--cluster", "neighbour")
    assert "neighbour" in refusal(*second, "--into", spare)
    assert (several.store("databases"), contents(several.first)) == before
    several.store("restore", archive, *second)
    check_counters(node, LOW)
