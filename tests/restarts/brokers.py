"""The brokers and workers of the restart scenario."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, Node
from figures import Figures
from front import SlowLink
from ports import NODE_PORTS, free_port
from runners import Runner
from tallies import TYPES
from traffic import TIMEOUT
from waiting import wait_until

PATIENCE = 3 * TIMEOUT


class Brokers(Cluster):
    """Each broker has a gateway and a Python worker, and with `language` a runner's worker too.

    All but the test's own questions use the addresses in `public`, which have the delay.
    """

    def __init__(self, figures: Figures, flags: list[str], folder: Path, language: str) -> None:
        super().__init__("--builtin-types=false", f"--leave-timeout={TIMEOUT}s",
                         f"--gateway-call-timeout={TIMEOUT}s", *flags, folder=folder)
        self.public: dict[str, str] = {}
        self.gateways: list[str] = []
        self.further_types = ("probe", "ledger") if language else ()
        self._figures, self._language, self._runner = figures, language, None

    def place(self, name: str, delay: float) -> None:
        port = outer = free_port()
        self.gateways.append(f"127.0.0.1:{free_port()}")
        flags = [f"--gateway-listen={self.gateways[-1]}"]
        if delay:
            outer = free_port()
            flags += [f"--advertise=127.0.0.1:{outer}", "--unix-sockets=false"]
            for offset in range(NODE_PORTS):
                self.enter_context(SlowLink(port + offset, outer + offset, delay))
        self.public[name] = f"tcp://127.0.0.1:{outer}"
        self.define(name, *flags, listen=f"tcp://127.0.0.1:{port}")

    def seeds_of(self, node: Node) -> list[str]:
        return [self.public[other.name] for other in self.others(node)]

    def bring_up(self, *nodes: Node) -> None:
        """Returns once each owns shards, while others may still be on their way to it."""
        for node in nodes:
            self._figures.happens(f"{node.name} starts")
            node.start()
            node.attach(sys.executable, "-m", "shardbus", "--connect", self.public[node.name],
                        "worker", f"--stop-timeout={TIMEOUT}s", "--fail-on-lost-state",
                        "tallies:Memory", "tallies:Durable", ready=False, cwd=Path(__file__).parent)
            if self._language:
                self._runner = self._runner or self.enter_context(Runner(self._language))
                self._runner.call("host", worker=node.name, addresses=[self.public[node.name]],
                                  timeout_ms=TIMEOUT * 1000)
        wait_until(lambda: all(node.name in node.owners(type_name) for node in nodes
                               for type_name in (*TYPES, *self.further_types)) and self.agree(),
                   "the new brokers own shards", PATIENCE)
        self._figures.happens("all are up")

    def take_down(self, node: Node, turn: int) -> None:
        """The turn decides whether the broker stops before its workers, after them or with them."""
        def stop_broker() -> int:
            node.daemon.terminate()
            return node.wait_ended(PATIENCE)

        def stop_worker() -> int:
            with node.helpers.pop() as worker:
                worker.terminate()
                return worker.wait(PATIENCE)

        def stop_runner() -> int:
            self._runner.call("stop", worker=node.name, timeout_ms=TIMEOUT * 1000,
                              deadline_ms=TIMEOUT * 1000)
            return 0

        def timed(what: str, stop) -> None:
            began = time.time()
            self._figures.happens(f"{what} {node.name} stops")
            code = stop()
            self._figures.stops.append((Figures.since(began, f"{what} {node.name}"), code))

        broker, workers = {"broker": stop_broker}, {"worker": stop_worker}
        if self._language:
            workers[f"{self._language} worker"] = stop_runner
        with ThreadPoolExecutor() as threads:
            for group in ([broker, workers], [workers, broker], [broker | workers])[turn % 3]:
                list(threads.map(timed, group, group.values()))
