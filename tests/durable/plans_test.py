"""No query of a node reads more than it needs, whatever the size of the tables.

The measure is the number of buffers that a statement touches. Each is first run on empty tables,
because a connection keeps the plans that it made then.
"""

import re

import pytest
from daemons import SOURCE

ID = "convert_to(md5(n::text), 'UTF8')"
ONE = "convert_to(md5('7'), 'UTF8')"
FILL = {
    "entities": f"{ID}, 1, 1, 0, 0",
    "events": f"{ID}, 1, 1, 0, 0, 0, ''",
    "operations": f"{ID}, 'op', 9e15, 0, 0, ''",
    "outbox": f"{ID}, 1, 0, 0, '', '', '', '', '', ''",
    "dead_letters": f"{ID}, 0, 0, '', 0, 0, '', '', '', '', ''",
    "view_rows": f"{ID}, '{{}}'",
    "remembered": f"n / 100, {ID}",
}
KEY = f"ARRAY[(0, 100, {ONE}, 'op')::shardbus.named]"
NUMBERED = f"ARRAY[(0, 100, {ONE}, 1)::shardbus.numbered]"
FENCE = "ARRAY[(0, 100, 0, 1)::shardbus.fence]"
WRITE = f"ARRAY[(0, 100, {ONE}, 1, 2, 1, 2, 0, 0, '')::shardbus.entity_write]"
PAGE = 100


def find_due(type_number, until, first=""):
    return f"find_due({type_number}, ARRAY[ROW(0)::shardbus.shard], {until}, '{first}', {PAGE})"


def dead_letters():
    source = (SOURCE / "lib/store/postgresql/server_session.cpp").read_text()
    sql = re.search(r'kDeadLettersSql = R"\((.*?)\)";', source, re.DOTALL)[1]
    return f"PREPARE letters AS {sql}"


CALLS = [
    f"load({KEY}, 256, 1000000)",
    f"find_operations({KEY})",
    f"list_events(100, {ONE}, 0, {PAGE}, 1000000)",
    "list_remembered(100, 5, 65536)",
    f"write_remembered(ARRAY[(100, 0, {ONE}, 0)::shardbus.remember_change])",
    f"conflicts({WRITE})",
    f"write_entities('', 1, 1, 0, {FENCE}, NULL, NULL, {WRITE}, NULL, 0)",
    f"write_one('', 2, 1, 0, 100, 0, 1, {ONE}, 2, 3, 0, 0, NULL, '', 0)",
    f"remove_events('\\x00', {NUMBERED})",
    f"write_outbox('\\x00', {NUMBERED}, NULL)",
    f"write_reminders('\\x00', {KEY}, NULL)",
    *(f"write_view(100, {ONE}, '{view}')" for view in ("", "{}")),
    *(f"write_views('\\x00', ARRAY[(0, 100, {ONE}, '{view}')::shardbus.view_write])"
      for view in ("", "{}")),
    f"scan_views(100, '8', {PAGE}, 1000000)",
    f"scan_ids(100, '8', {PAGE})",
    "remove_expired(1, 4000, 0)",
    find_due(100, 0),
    *(find_due(101, until, first) for until in (0, 50, 2**60) for first in ("", "8")),
]
STATEMENTS = [
    *(f"SELECT count(*) FROM shardbus.{call}" for call in CALLS),
    f"EXECUTE letters('plans', 5000, {PAGE}, 1000000)",
]


@pytest.mark.full
def test_queries_stay_cheap_on_a_million_rows(start, database):
    start(1)
    rows = "FROM generate_series(1, 1000000) n"
    measured = [
        "BEGIN",
        *(f"EXPLAIN (ANALYZE, BUFFERS, FORMAT YAML) {statement}" for statement in STATEMENTS),
        "ROLLBACK",
    ]
    script = [
        "INSERT INTO shardbus.types OVERRIDING SYSTEM VALUE"
        " VALUES (100, 'plans', 'mail', ''), (101, 'plans', 'timed', '')",
        "INSERT INTO shardbus.leases VALUES (100, 0, 1, 9e15)",
        dead_letters(),
        *measured * 6,
        *(
            f"INSERT INTO shardbus.{table} SELECT 100, {columns} {rows} ORDER BY 2"
            for table, columns in FILL.items()
        ),
        f"INSERT INTO shardbus.reminders SELECT 101, {ID}, '', 0, n, 0, '', '', '' {rows}",
        *measured,
        "ANALYZE",
        *measured,
    ]
    plans = database.server.sql(";\n".join(script), database.url)[-2 * len(STATEMENTS) :]
    costly = []
    for statement, [plan] in zip(STATEMENTS * 2, plans, strict=True):
        buffers = sum(map(int, re.findall(r"Shared (?:Hit|Read) Blocks: (\d+)", plan)[:2]))
        print(buffers, statement)
        if buffers > 15 * PAGE:
            costly.append((buffers, statement))
    assert not costly
