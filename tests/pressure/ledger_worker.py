"""A worker with a durable list. usage: ledger_worker.py ADDRESS [NUMBER AT WHICH IT HANGS]"""

import sys
import threading
from dataclasses import dataclass, field

import shardbus


@dataclass
class Entries:
    numbers: list[int] = field(default_factory=list)


@shardbus.host("ledger", shards=4, persistence="state")
class Ledger:
    state: Entries

    def append(self, number: int) -> None:
        if str(number) in sys.argv[2:]:
            print("hangs", flush=True)
            threading.Event().wait()
        self.state.numbers.append(number)

    def get(self) -> list[int]:
        return self.state.numbers


with shardbus.Worker(sys.argv[1], [Ledger]):
    print("ready", flush=True)
    sys.stdin.readline()
