"""Measures small writes alone and beside one busy entity with a large, incompressible state."""

import collections
import statistics
import time

import testbed

LARGE = 1  # the correlation of the large entity's asks


class Load:
    """Keeps one write in flight for each entity."""

    def __init__(self, bed: testbed.Testbed, counters: int) -> None:
        self._bed = bed
        self._small = {number: testbed.add_one(number, "counter", str(number))
                       for number in range(LARGE + 1, LARGE + 1 + counters)}
        self._done: collections.Counter[int] = collections.Counter()

    def run(self, megabytes: int, seconds: float) -> tuple[float, float]:
        """Gives the small and the large writes per second."""
        asks = dict(self._small)
        if megabytes:
            asks[LARGE] = testbed.add_one(LARGE, "blob", str(megabytes * 1_000_000))
        in_time: collections.Counter[int] = collections.Counter()
        end, in_flight = time.perf_counter() + seconds, len(asks)
        for ask in asks.values():
            self._bed.peer.send(ask)
        while in_flight:
            answered = [reply[2] for reply in self._bed.replies()]
            if time.perf_counter() < end:
                self._bed.peer.send(b"".join(map(asks.__getitem__, answered)))
                in_time.update(answered)
            else:
                in_flight -= len(answered)
        self._done.update({number: in_time[number] + 1 for number in asks})
        large = in_time.pop(LARGE, 0)
        return sum(in_time.values()) / seconds, large / seconds

    def check(self) -> None:
        for number in self._small:
            if self._bed.node.client.entity("counter", str(number)).ask(
                    "get", None, testbed.TIMEOUT) != self._done[number]:
                raise SystemExit("a counter differs from the writes that were acknowledged")


def main() -> None:
    parser = testbed.parser(__doc__)
    parser.add_argument("--megabytes", type=int, nargs="+", default=[1, 16], help="of the state")
    # A client without a handshake may have 64 open asks.
    parser.add_argument("--in-flight", type=int, choices=range(1, 64), metavar="1..63", default=60,
                        help="small writes")
    parser.add_argument("--seconds", type=float, default=5, help="for each rate")
    parser.add_argument("--rounds", type=int, default=3, help="the table has their medians")
    options = parser.parse_args()
    sizes = [0, *options.megabytes]
    with testbed.started(worker=True) as bed:
        load = Load(bed, options.in_flight)
        for size in sizes:
            load.run(size, options.seconds / 5)  # warms up
        rounds = [{size: load.run(size, options.seconds) for size in sizes}
                  for _ in range(options.rounds)]
        load.check()
    testbed.heading("Busy state", "Small writes/s", "Ratio to alone", "Large writes/s")
    for size in sizes:
        small, large = map(statistics.median, zip(*(one[size] for one in rounds)))
        ratios = [one[size][0] / one[0][0] for one in rounds]
        testbed.row(f"{size} MB" if size else "none", f"{small:,.0f}",
                    f"{statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f})",
                    f"{large:.1f}")


if __name__ == "__main__":
    main()
