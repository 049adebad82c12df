"""A job queue whose consumers wait in long polls, and do not notice a restart.

    shardbusd --store sqlite:jobs.db &
    PYTHONPATH=bindings/python python3 examples/job_queue/jobs.py tcp://127.0.0.1:7400 &
    shardbusctl wait --type jobs
    shardbusctl ask jobs printing take '"printer-1"' &
    shardbusctl enqueue jobs printing add '"invoice.pdf"'

A job stays with its consumer until that calls `finish`, so a lost reply loses no job.
"""

import sys
from dataclasses import dataclass, field

import shardbus

POLL_SECONDS = 3  # less than the callers' timeout


@dataclass
class Backlog:
    waiting: list[str] = field(default_factory=list)
    taken: dict[str, str] = field(default_factory=dict)  # by consumer


# A move need not wait for the polls, because the deactivation hook answers them.
@shardbus.define("jobs", shards=16, port_wait=0)
class Jobs:
    state: Backlog

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx
        self.polls: dict[str, shardbus.ReplyPort] = {}  # by consumer

    def add(self, job: str) -> None:
        self.state.waiting.append(job)
        if self.polls:
            self._answer(next(iter(self.polls)))

    def take(self, consumer: str, reply: shardbus.ReplyPort) -> None:
        """Replies with the consumer's job, or with None if it should ask again."""
        if consumer in self.polls:
            self._answer(consumer)
        self.polls[consumer] = reply
        if self.state.waiting or consumer in self.state.taken:
            self._answer(consumer)
        elif len(self.polls) == 1:
            self.ctx.set_timer("idle", POLL_SECONDS, "end_polls")

    def finish(self, consumer: str) -> None:
        if consumer not in self.state.taken:
            raise shardbus.Rejected("no_job", f"{consumer} has no job; call take first")
        del self.state.taken[consumer]

    def end_polls(self) -> None:
        for consumer in list(self.polls):
            self._answer(consumer)

    @shardbus.read_only
    def get(self) -> Backlog:
        return self.state

    @shardbus.on_deactivate
    def before_a_move(self, reason: object) -> None:
        self.end_polls()

    def _answer(self, consumer: str) -> None:
        if self.state.waiting and consumer not in self.state.taken:
            self.state.taken[consumer] = self.state.waiting.pop(0)
        self.polls.pop(consumer).send(self.state.taken.get(consumer))


if __name__ == "__main__":
    shardbus.Worker(sys.argv[1:] or "tcp://127.0.0.1:7400", [Jobs]).run()
