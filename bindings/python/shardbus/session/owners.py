"""A client that sends each message to the node that owns its shard, in place of one Session.

Pure, and driven like a Session (link.py). What sessions tell is noted at once; what follows from it
is done in `tick`. Rules: PROTOCOL.md sections 9 and 10.2.
"""

from __future__ import annotations

import collections
import functools
import logging
from typing import Optional

from .. import hashing, wire
from . import routing
from ..call import Call
from ..error_table import Overloaded, Stopped, TooLarge, UnknownOutcome
from ..errors import ShardbusError
from .held import Held
from .lane import Fence, Lane, Step
from .partitions import Family
from .routing import Entry
from .settings import Settings
from .split_route import SplitRoute
from .tell_ledger import refuse
from .ways import Way, WayEvents, Ways
from ..wire import Kind

LOG = logging.getLogger("shardbus")

FENCE_INTERVAL = 1.0
# How long the first node may take to send its table; without one it gets everything.
TABLE_PATIENCE = 1.0

_shard_of = functools.lru_cache(maxsize=4096)(hashing.shard_of)


class Owners(WayEvents):
    def __init__(self, settings: Settings):
        self.settings = settings._replace(table=True)
        self.counters: collections.Counter = collections.Counter()
        # What waits is counted here for all nodes together.
        self._ways = Ways(self.settings._replace(max_waiting=1 << 30), self)
        self._stopped = False
        self._table: Optional[routing.Table] = None
        self._maps: Optional[routing.Table] = None  # the last from a node that sends maps
        self._seen: Optional[routing.TableNews] = None  # that `_table` was made of
        self._news: Optional[routing.TableNews] = None  # the newest of what has come since
        self._fence_answers: list = []  # that have come since the last tick
        self._table_due: Optional[float] = None  # when we stop waiting for the first one
        self._patient = True  # we did not stop yet
        # Of types that are used: name -> the newest Entry of each shard in any table, or None.
        self._types: dict = {}
        self._lanes: dict = {}  # (type, shard number) -> Lane
        self._held = Held()
        # Lanes with an open fence, and lanes about which there is news: sets that keep their order.
        self._open_fences: dict = {}
        self._changed: dict = {}
        self._split_fences: dict = {}  # likewise, lanes whose SplitRoute has an open fence
        self._fence_numbers = 0

    # --- what a Session has, too ---

    @property
    def state(self) -> str:
        if self._stopped:
            return "stopped"
        return "open" if self._home() is not None else "greeting"

    @property
    def sessions(self) -> tuple:
        return self._ways.sessions

    @property
    def rejection(self) -> Optional[ShardbusError]:
        return self._ways.rejection

    @property
    def refused(self) -> bool:
        return self._ways.refused

    @property
    def waiting(self) -> int:
        return len(self._held) + sum(session.waiting for session in self.sessions)

    @property
    def waiting_bytes(self) -> int:
        return self._held.bytes + sum(session.waiting_bytes for session in self.sessions)

    def call(self, call: Call, now: float, accepted: bool = False) -> None:
        """Sends a tell or an ask as soon as its way is open, in the order of calls.

        Raises Stopped, Overloaded or TooLarge; then nothing was sent, and `done` is not called.
        What was accepted before is not refused for want of room.
        """
        if self._stopped:
            raise Stopped()
        if self.waiting >= self.settings.max_waiting and not accepted:
            raise Overloaded(f"{self.waiting} messages wait to be sent already")
        if len(call.payload) > wire.PAYLOAD_BYTES:
            raise TooLarge(f"payload of {len(call.payload)} bytes, limit {wire.PAYLOAD_BYTES}")
        self._take_news()
        lane = self._lane_of(call)
        self._held.append(lane, call)
        self._settle(lane, now)
        if lane.held:
            self._held.watch(lane)

    def tick(self, now: float) -> None:
        for session in self.sessions:
            session.tick(now)
        # A table first, and only the newest of those that came: however many do, and however long
        # they are, it is one that keeps the rest waiting.
        self._take_news()
        self._take_fence_answers()
        self._watch_table(now)
        self._held.expire(now, self.rejection)
        changed, self._changed = self._changed, {}
        for lane in changed:
            self._settle(lane, now)
        for lane in list(self._open_fences):
            if lane.fence.due <= now:
                self._repeat_fence(lane, now)
        for lane in list(self._split_fences):
            if lane.split.due <= now:
                self._settle(lane, now)

    def next_deadline(self) -> Optional[float]:
        if self._changed:  # since the last tick, for example by an address that has no records
            return 0.0
        times = [session.next_deadline() for session in self.sessions]
        times += [self._held.next_deadline(), self._table_due]
        times += [lane.fence.due for lane in self._open_fences]
        times += [lane.split.due for lane in self._split_fences]
        return min((time for time in times if time is not None), default=None)

    def deny_unsent(self, reason: str) -> None:
        self._held.deny_asks(self._lanes.values(), reason)

    def stop(self) -> None:
        """Says goodbye to every node; every ask that is still open ends."""
        self._stopped = True
        for session in self.sessions:
            session.stop()
        # The link's ledger reports the tells.
        self.counters["tells_refused"] += self._held.end_all(self._lanes.values(), Stopped())

    # --- lanes ---

    def _lane_of(self, call: Call) -> Lane:
        entries = self._entries_of(call.type)
        number = None if entries is None else _shard_of(call.id, len(entries))
        lane = self._lanes.get((call.type, number))
        if lane is None:
            lane = Lane(call.type, number, Entry() if entries is None else entries[number])
            before = self._lanes.get((call.type, None))
            if before is not None:  # messages went somewhere before the shards were known
                lane.way = before.way
            self._lanes[call.type, number] = lane
            self._learn_family(lane)
        return lane

    def _entries_of(self, name: str) -> Optional[list]:
        entries = self._types.get(name)
        if entries is None:
            try:
                entries = None if self._table is None else self._table.entries(name)
            except wire.Malformed as error:
                self._refused(error, f"the rows of {name}")
                self._table.forget(name)  # not told again for each call
            self._types[name] = entries
        return entries

    def _home(self) -> Optional[Way]:
        return None if self._table is None and self._patient else self._ways.home

    def _wanted(self, lane: Lane, now: float) -> Optional[Way]:
        """Gives the owner's way; without one the way of before, for it is in order; else home's."""
        if lane.entry.owner is not None:
            way = self._ways.to(lane.entry.owner, now)
            if way is not None:
                return way
        return lane.way or self._home()

    def _settle(self, lane: Lane, now: float) -> None:
        if lane.split is not None:
            self._settle_split(lane, lane.split, now)
            if not lane.split.ended:
                return
            lane.split = None
        step = lane.step(self._wanted(lane, now))
        if step is Step.FENCE:
            self._fence_numbers += 1
            lane.fence = Fence(self._fence_numbers, lane.entry)
            self._send_fence(lane, now)
        elif step is Step.SEND:
            while lane.held:
                self._hand_over(lane, lane.way, now)
        if lane.fence is None:
            self._open_fences.pop(lane, None)
        else:
            self._open_fences[lane] = None

    def _hand_over(self, lane: Lane, way: Way, now: float) -> None:
        call = self._held.pop(lane)
        try:
            way.session.call(call._replace(generation=lane.generation), now)
        except ShardbusError as error:
            refuse(call, error, self.counters)

    def _send_fence(self, lane: Lane, now: float) -> None:
        fence, session = lane.fence, lane.way.session
        fence.due = now + FENCE_INTERVAL
        if session.flushed < fence.behind:
            return  # the first one still waits for the credit of what is before it
        session.answer_free(routing.fence(lane.type, lane.number, fence.number,
                                          self.settings.sender, fence.entry), now)
        fence.behind = session.flushed + session.waiting
        self.counters["fences_sent"] += 1

    def _repeat_fence(self, lane: Lane, now: float) -> None:
        entries = self._types.get(lane.type)
        # A new coordinator's table has had time to arrive once the fence was repeated in vain.
        overdue = lane.fence.repeated and self._ways.open_to(lane.entry.owner) is None
        if (overdue and entries and lane.number is not None and self._table is not None
                and lane.entry.is_foreign(entries[lane.number], self._table)):
            lane.entry = entries[lane.number]
            self._settle(lane, now)
            return
        lane.fence.repeated = True
        self._send_fence(lane, now)

    def _wake_all(self) -> None:
        """Something changed that may matter to every lane that waits."""
        for lane in self._lanes.values():
            if lane.held or lane.fence is not None or lane.split is not None:
                self._changed[lane] = None

    # --- lanes of split shards ---

    def _learn_family(self, lane: Lane) -> None:
        if self._maps is None or lane.number is None:
            return
        try:
            family = self._maps.family(lane.type, lane.number)
        except (wire.Malformed, wire.TooLarge) as error:
            self._refused(error, f"the partition map of {lane.type}")
            family = None
        if lane.split is None:
            if family is None:
                return
            lane.split = SplitRoute(lane.number, lane.way)
            lane.clear()
            self._open_fences.pop(lane, None)
        lane.split.learn(family or Family(lane.number))

    def _settle_split(self, lane: Lane, split: SplitRoute, now: float) -> None:
        while lane.held and not split.awaited and not split.ended:
            shard = split.family.shard_of(self._held.first(lane).id)
            # A table without maps still tells where the original shard is.
            owner = lane.entry.owner if shard == lane.number else split.family.owners[shard]
            used = split.ways.get(shard)
            way = None if owner is None else self._ways.to(owner, now)
            # Waiting for one owner's greeting would hold up the whole family.
            if way is None or not way.is_open:
                way = used or self._home()
            if way is None or (used is not None and used.drained):
                break
            if used is None or used is way:
                split.ways[shard] = way
                self._hand_over(lane, way, now)
            else:
                split.retire(used)
        if not split.awaited:
            self._split_fences.pop(lane, None)
        elif split.fence is None or split.due <= now:
            self._fence_split(lane, split, now)

    def _fence_split(self, lane: Lane, split: SplitRoute, now: float) -> None:
        if split.fence is None:
            split.fence = self._fence_numbers = self._fence_numbers + 1
        split.due = now + FENCE_INTERVAL
        self._split_fences[lane] = None
        fence = routing.fence(lane.type, lane.number, split.fence, self.settings.sender, Entry())
        for way, behind in list(split.awaited.items()):
            session = way.session
            if not way.drained and session.flushed >= behind:
                session.answer_free(fence, now)
                split.awaited[way] = session.flushed + session.waiting
                self.counters["fences_sent"] += 1
        for owner in split.family.owners.values():  # so that they have greeted by the answer
            if owner is not None:
                self._ways.to(owner, now)

    # --- from the ways ---

    def way_opened(self, way: Way) -> None:
        self._wake_all()

    def way_closed(self, way: Way, unsent: list, was_open: bool) -> None:
        self.counters["ways_lost"] += was_open
        self.way_released(way)
        self._put_back(unsent)

    def way_drained(self, way: Way, unsent: list) -> None:
        for lane in list(self._open_fences):
            if lane.way is way:  # FIN takes the place of its fence
                lane.fence = None
                del self._open_fences[lane]
        self._put_back(unsent)

    def way_released(self, way: Way) -> None:
        for lane in self._lanes.values():
            if lane.split is not None:
                lane.split.forget(way)
            if lane.way is way:
                lane.clear()
                self._open_fences.pop(lane, None)
        self._wake_all()

    def _put_back(self, unsent: list) -> None:
        for call in reversed(unsent):
            self._held.put_back(self._lane_of(call), call)
        self._wake_all()

    def all_ways_lost(self) -> None:
        """Nothing is under way, and whoever answers next may know better, or be another cluster."""
        self._table = self._maps = self._seen = self._news = self._table_due = None
        self._patient = True
        self._fence_answers.clear()
        self._types.clear()
        lanes, self._lanes = self._lanes, {}
        self._open_fences.clear()
        self._split_fences.clear()
        self._changed.clear()
        for lane in lanes.values():
            self._held.move(lane, self._lane_of)

    def way_received(self, way: Way, envelope: wire.Envelope) -> None:
        try:
            if envelope.kind == Kind.TABLE:
                welcome = way.session.welcome
                news = routing.TableNews(envelope.value, welcome is not None and welcome.maps)
                if news.overtakes(self._news or self._seen):
                    self._news = news
            elif envelope.kind == Kind.MOVED:
                self._take_moved(routing.parse_moved(envelope.body))
            elif envelope.kind in (Kind.FENCE_OK, Kind.PATH_LOST):
                answer = routing.parse_fence_answer(envelope.body)
                self._fence_answers.append((way, envelope.kind, answer))
        except (wire.Malformed, wire.TooLarge) as error:
            self._refused(error, f"{envelope.kind.name} from {way}")

    def _refused(self, error: Exception, what: str) -> None:
        self.counters[error.error] += 1
        LOG.warning("%s: %s", what, error)

    # --- news about owners ---

    def _watch_table(self, now: float) -> None:
        if self._table is not None or not self._patient or self._ways.home is None:
            return
        if self._table_due is None:
            self._table_due = now + TABLE_PATIENCE
        elif now >= self._table_due:
            self._table_due, self._patient = None, False
            self._wake_all()

    def _take_news(self) -> None:
        news, self._news = self._news, None
        if news is None:
            return
        # A lower version was accepted only from another cluster, whose generations start anew.
        anew = self._seen is not None and news.version < self._seen.version
        try:
            table = routing.Table(news)
            # Only another cluster has another number of shards.
            anew = anew or any(known and table.shard_count(name) not in (None, len(known))
                               for name, known in self._types.items())
            types = {name: table.entries(name) if anew or known is None
                     else table.entries(name, known, self._table)
                     for name, known in self._types.items()}
        except (wire.Malformed, wire.TooLarge) as error:
            self._refused(error, "a table")
            return
        self.counters["tables_read"] += 1
        self._table, self._seen, self._table_due = table, news, None
        self._ways.know(table.fronts)
        if news.has_maps or anew:
            self._maps = table
        if anew:
            self._forget_owners(types)
        self._types.update({name: entries for name, entries in types.items() if entries})
        for lane in list(self._lanes.values()):
            entries = self._types.get(lane.type)
            if lane.number is None and entries is not None:
                self._held.move(lane, self._lane_of)
            elif entries is not None and lane.number < len(entries):
                entry = entries[lane.number]
                if entry is not lane.entry:
                    self._learn(lane, entry, table)
                self._learn_family(lane)
        self._wake_all()

    def _forget_owners(self, types: dict) -> None:
        """Lanes keep their ways, and so their order, unless the type's shards are different now."""
        before, self._types = self._types, types
        changed = {name for name in types if len(before[name] or ()) != len(types[name] or ())}
        dropped = [self._lanes.pop(key) for key in list(self._lanes)
                   if key[0] in changed and key[1] is not None]
        for lane in self._lanes.values():
            lane.entry = Entry()
        for lane in dropped:
            self._open_fences.pop(lane, None)
            self._split_fences.pop(lane, None)
            self._changed.pop(lane, None)
            self._held.move(lane, self._lane_of)

    def _learn(self, lane: Lane, entry: Entry, table: Optional[routing.Table] = None) -> None:
        if lane.learn(entry, table) and (lane.held or lane.way is not None):
            self._changed[lane] = None

    def _take_moved(self, moved: routing.Moved) -> None:
        self.counters["moved"] += 1
        if moved.entry.owner is not None:
            self._ways.know_one(moved.entry.owner, moved.front)
        lane = self._lanes.get((moved.type, moved.shard))
        if lane is not None:
            self._learn(lane, moved.entry)

    def _take_fence_answers(self) -> None:
        answers, self._fence_answers = self._fence_answers, []
        for way, kind, answer in answers:
            self._take_fence_answer(way, kind, answer)

    def _take_fence_answer(self, way: Way, kind: Kind, answer: routing.FenceAnswer) -> None:
        lane = self._lanes.get((answer.type, answer.shard))
        if lane is None:
            return
        if lane.split is not None:
            lane.split.answered(way, answer.id)
            news = True
        elif kind == Kind.FENCE_OK:
            news = lane.fence_ok(answer, self._ways.open_to(answer.node))
        else:
            news = lane.path_lost(answer)
            if news:
                asks = lane.way.session.outbox.asks
                asks.fail_all((number for number, (call, _) in asks.sent.items()
                               if call.type == lane.type and self._lane_of(call) is lane),
                              UnknownOutcome, "the way to the owner was lost")
                lane.clear()
        if news:
            self._open_fences.pop(lane, None)
            self._changed[lane] = None
