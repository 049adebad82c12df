"""Prints table and index sizes during paced writes with a retry policy and reminders."""

import argparse
import time

import testbed

TABLES = ["operations", "reminders", "entities"]
BURST = 10
SIZES = """
SELECT relname, pg_table_size(oid) / 1024, pg_indexes_size(oid) / 1024 FROM pg_class
WHERE relnamespace = 'shardbus'::regnamespace AND relkind = 'r'
"""


def report(bed: testbed.Testbed, seconds: float, asks: int) -> None:
    sizes = {name: (int(table), int(indexes)) for name, table, indexes in bed.server.sql(SIZES)}
    [counts] = bed.server.sql("SELECT (SELECT count(*) FROM shardbus.operations), "
                              "(SELECT count(*) FROM shardbus.reminders)")
    shown = [*(sizes[name] for name in TABLES), tuple(map(sum, zip(*sizes.values())))]
    testbed.row(f"{seconds:.0f}", asks, *counts,
                *(f"{table:,} + {indexes:,}" for table, indexes in shown))


def write(bed: testbed.Testbed, numbers: range, options: argparse.Namespace) -> None:
    asks = [bed.node.client.entity("alarm", str(number % options.entities)).ask_future(
        "arm", options.delay, options.timeout, retry=testbed.RETRY) for number in numbers]
    if [ask.result() for ask in asks] != [number // options.entities + 1 for number in numbers]:
        raise SystemExit("a write was lost or applied twice")


def main() -> None:
    parser = testbed.parser(__doc__)
    parser.add_argument("--seconds", type=float, default=600, help="of the whole run")
    parser.add_argument("--samples", type=int, default=20, help="rows of the table")
    parser.add_argument("--rate", type=float, default=100, help="asks per second")
    parser.add_argument("--entities", type=int, default=1000, help="that are written in turn")
    parser.add_argument("--timeout", type=float, default=5, help="of an ask, in seconds")
    parser.add_argument("--delay", type=float, default=2, help="of a reminder, in seconds")
    options = parser.parse_args()
    with testbed.started(worker=True) as bed:
        print("Sizes are KiB of the table + KiB of its indexes.\n")
        testbed.heading("Seconds", "Asks", "Stored ids", "Stored reminders", *TABLES, "All tables")
        began, asks = time.monotonic(), 0
        for sample in range(1, options.samples + 1):
            while asks < options.rate * options.seconds * sample / options.samples:
                write(bed, range(asks, asks + BURST), options)
                asks += BURST
                time.sleep(max(0, began + asks / options.rate - time.monotonic()))
            report(bed, time.monotonic() - began, asks)


if __name__ == "__main__":
    main()
