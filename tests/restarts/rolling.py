"""Restarts three brokers and their workers in turn under load, and then scales in to one.

Exits with 1 if a call fails, a tell is lost or reordered, or a process does not exit with 0.
"""

import argparse
import contextlib
import sys
import tempfile
import time
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / folder)
             for folder in ("support", "conformance", "../bindings/python")]

import shardbus
from brokers import Brokers
from cluster import PATIENT
from figures import Figures
from front import Nginx
from postgres import Postgres
from runners import LANGUAGES, Runner, embeds_node
from traffic import TIMEOUT, HttpCaller, PackageCaller, RunnerCaller, Traffic

PATIENT_FLAGS = [*PATIENT, "--ping-interval=15s", "--store-timeout=60s", "--lease-time=60s",
                 "--handoff-timeout=60s"]


def parse(words: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("--rounds", type=int, default=10, help="how often each broker is restarted")
    add("--long-ms", type=int, default=20_000, help="the length of a long ask")
    add("--medium-ms", type=int, default=3000, help="the length of a medium ask")
    add("--pause-ms", type=int, default=50, help="the time between two calls of one stream")
    add("--rest-ms", type=int, default=1000, help="the time before each stop")
    add("--delay-ms", type=int, default=0, help="the delay of each link, in each direction")
    add("--busy", type=int, default=0, help="CPU-bound processes to run meanwhile")
    add("--language", choices=LANGUAGES, help="add a client and, except in C++, workers")
    add("--patient", action="store_true", help="give failure detection 60 s, for a busy machine")
    add("--logs", type=Path, help="a folder in which to keep the logs")
    return parser.parse_args(words)


def run(options: argparse.Namespace, figures: Figures) -> None:
    with contextlib.ExitStack() as stack:
        enter, language = stack.enter_context, options.language
        folder = Path(options.logs or enter(tempfile.TemporaryDirectory())).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        flags = ["--store", enter(Postgres({"fsync": "off"})).url, *PATIENT_FLAGS * options.patient]
        hosting = language if language and not embeds_node(language) else ""
        brokers = enter(Brokers(figures, flags, folder, hosting))
        for name in "abc":
            brokers.place(name, options.delay_ms / 1000)
        callers = [HttpCaller(enter(Nginx(folder, brokers.gateways)).port)]
        brokers.bring_up(*brokers)
        addresses = list(brokers.public.values())
        for name, route in (("plain", "any"), ("direct", "owners")):
            client = enter(shardbus.connect(addresses, timeout=TIMEOUT, route=route))
            callers.append(PackageCaller(name, client))
        for _ in range(options.busy):
            brokers.spawn("sh", "-c", "while :; do :; done", ready=False)
        runner = language and enter(Runner(language))
        traffic = enter(Traffic(figures, options.pause_ms / 1000,
                                {"medium": options.medium_ms, "long": options.long_ms}))
        for caller in callers:
            traffic.add(caller)
        if runner:
            traffic.add(RunnerCaller(language, runner, addresses), brokers.further_types)
        for number in range(options.rounds + 1):
            scales_in = number == options.rounds
            for index, name in enumerate("ab" if scales_in else "abc"):
                time.sleep(options.rest_ms / 1000)
                brokers.take_down(brokers[name], number + index)
                if not scales_in:
                    brokers.bring_up(brokers[name])
        figures.happens("one broker is left")


def main() -> int:
    options, figures = parse(sys.argv[1:]), Figures()
    try:
        run(options, figures)
    finally:
        print(figures)
    return 1 if figures.faults() else 0


if __name__ == "__main__":
    sys.exit(main())
