"""Measures the time per commit with and without an open snapshot, such as a backup holds.

Two nodes with a server each take turns, so that a change in the machine's speed affects both.
"""

import statistics
import time

import msgpack
import testbed

SNAPSHOT = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM shardbus.entities"
TURN = 50  # commits


class Writer:
    """Waits for each write, so that each is one commit."""

    def __init__(self, bed: testbed.Testbed, entities: int) -> None:
        self._bed, self._done = bed, 0
        self._asks = [testbed.add_one(1, "counter", str(number)) for number in range(entities)]
        for _ in range(entities + TURN):  # stores every entity, and warms up
            self.commit()

    def commit(self) -> float:
        """Gives the milliseconds that it took."""
        total, entity = divmod(self._done, len(self._asks))
        began = time.perf_counter()
        self._bed.peer.send(self._asks[entity])
        [reply] = self._bed.replies()
        took = time.perf_counter() - began
        if msgpack.unpackb(reply[3]) != total + 1:
            raise SystemExit("a write was lost or applied twice")
        self._done += 1
        return took * 1000


def main() -> None:
    parser = testbed.parser(__doc__)
    parser.add_argument("--commits", type=int, default=15_000, help="on each side")
    parser.add_argument("--samples", type=int, default=10, help="rows of the table")
    parser.add_argument("--entities", type=int, default=1, help="that are written in turn")
    parser.add_argument("--persistence", choices=["state", "events"], default="state",
                        help="what is stored")
    options = parser.parse_args()
    turns = max(1, options.commits // options.samples // TURN)
    with testbed.started(options.persistence) as free, testbed.started(options.persistence) as held:
        writers = [Writer(bed, options.entities) for bed in (free, held)]
        testbed.heading("Commits", "Median ms", "With a snapshot", "Ratio")
        with held.server.transaction(SNAPSHOT):
            for sample in range(1, options.samples + 1):
                times: dict[Writer, list[float]] = {writer: [] for writer in writers}
                for writer in writers * turns:
                    times[writer] += [writer.commit() for _ in range(TURN)]
                plain, slowed = map(statistics.median, times.values())
                testbed.row(f"{sample * turns * TURN:,}", f"{plain:.3f}", f"{slowed:.3f}",
                            f"{slowed / plain:.2f}")


if __name__ == "__main__":
    main()
