"""What a run of the restart scenario has seen, and its report."""

import collections
import time
from typing import NamedTuple

SHOWN = 8
GOAL = 0.25  # seconds for a quick ask; it is reported, and fails no run


class Span(NamedTuple):
    seconds: float
    began: float
    what: str


class Figures:
    """Any thread may add to it. Times are those of the logs, so that they can be compared."""

    def __init__(self) -> None:
        self.asks: dict[str, list[Span]] = collections.defaultdict(list)
        self.failed: list[Span] = []
        self.stops: list[tuple[Span, int]] = []
        self.tells: list[tuple[str, int, dict[str, int]]] = []  # entity, sent, its tally
        self.watched: list[int] = []
        self._events: list[tuple[float, str]] = []

    def happens(self, what: str) -> None:
        self._events.append((time.time(), what))

    @staticmethod
    def since(began: float, what: str) -> Span:
        return Span(time.time() - began, began, what)

    def _describe(self, span: Span) -> str:
        before = [what for at, what in self._events if at <= span.began][-1:]
        during = [what for at, what in self._events if 0 < at - span.began < span.seconds]
        clock = time.strftime("%T", time.gmtime(span.began)) + f".{int(span.began % 1 * 1000):03}"
        return f"{clock} {span.seconds * 1000:6.0f} ms  {span.what} ({'; '.join(before + during)})"

    def faults(self) -> list[str]:
        alike = collections.defaultdict(list)
        for span in self.failed:
            alike[span.what.partition(": ")[2]].append(span)
        return [*(f"{span.what} exited with {code}" for span, code in self.stops if code != 0),
                *(f"{len(spans)} like {self._describe(spans[0])}" for spans in alike.values()),
                *(f"{entity} was told {sent} numbers, and has {tally}"
                  for entity, sent, tally in self.tells
                  if tally != {"count": sent, "highest": sent, "late": 0})]

    def __str__(self) -> str:
        quick = sorted(self.asks["quick"], reverse=True)
        lost = sum(max(0, sent - tally["count"]) for _, sent, tally in self.tells)
        counts = ", ".join(f"{len(spans):,} {kind}" for kind, spans in sorted(self.asks.items()))
        lines = [f"{span.what}: exit code {code} after {span.seconds:.2f} s"
                 for span, code in self.stops]
        lines += [
            f"answered asks: {counts}; watched values: {len(self.watched):,}",
            f"failed calls: {len(self.failed):,}",
            f"tells: {sum(sent for _, sent, _ in self.tells):,} sent, {lost:,} lost, "
            f"{sum(tally['late'] for _, _, tally in self.tells):,} reordered or repeated",
            f"quick asks above {GOAL * 1000:.0f} ms: {sum(one.seconds > GOAL for one in quick):,}"]
        if quick:
            lines.append(f"median quick ask: {quick[len(quick) // 2].seconds * 1000:.0f} ms")
        lines += [f"  {self._describe(span)}" for span in quick[:SHOWN]]
        return "\n".join([*lines, *(f"fault: {fault}" for fault in self.faults())])
