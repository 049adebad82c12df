"""Faults with a promise of their own. Each starts on a healthy cluster and checks its outcome."""

import contextlib
import itertools
import zlib

import shardbus
from firewall import nft, reject
from ledger_worker import SHARDS, TYPE, ballast
from members import pause
from waiting import wait_until

PATIENCE = 30  # seconds for any one wait
MB = 1_000_000
LARGE = {"one of 20 MB": (1, 20 * MB), "20 of 1 MB": (20, MB)}  # entities, bytes of each
NARROW_BITS = 8_000_000  # a second, in each direction
HANDLER_SECONDS = 0.001  # of the slow consumer
REFUSED = {"both ways": ("input", "output"), "outgoing": ("output",)}  # nftables hooks


class Trials:
    """A public method takes a faults.Step, and raises AssertionError if the promise broke."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._numbers = itertools.count()

    def large(self, step):
        """Large states survive a graceful shutdown of their node."""
        member = self._owner(step)
        with self._keeping_states(member, *LARGE[step.how]):
            self._restart(member, step.seconds)

    def slow(self, step):
        """A slow entity gets every accepted tell once and in order, also if it moves."""
        member = self._owner(step)
        count = round(step.seconds / HANDLER_SECONDS)
        with self._client_beside(member) as bus:
            entity, = self._entities_at(member, bus, 1)
            for number in range(count):
                entity.tell_wait("consume", {"number": number, "busy": HANDLER_SECONDS}, PATIENCE)
            if step.how == "while leaving":
                self._restart(member)
            consumed = entity.ask("unload", timeout=PATIENCE + 10 * step.seconds)["consumed"]
        assert consumed == list(range(count)), (
            f"{entity} handled {len(consumed)} of {count} tells, or changed their order")

    def narrow(self, step):
        """A narrow link costs no node its membership, and no moving entity its state."""
        member = self._owner(step)
        moves = step.how == "while leaving"
        size = round(step.seconds * NARROW_BITS / 8)  # so that the move takes that long
        staying = self._cluster.others(member) if moves else self._cluster.members
        with self._keeping_members(staying):
            with self._keeping_states(member, 1, size) as entities:
                with self._cluster.network.narrowed(member.number, NARROW_BITS):
                    if moves:
                        self._restart(member)
                    else:
                        self._saturate(entities[0], size)

    def refuse(self, step):
        """The majority outlives a firewall that resets one node's connections."""
        self._cluster.wait_settled()
        member = self._cluster[step.nodes[0]]
        with self._keeping_members(self._cluster.others(member)):
            reject(self._cluster, member, REFUSED[step.how])
            pause(step.seconds)
            nft(self._cluster, member, "flush ruleset\n")

    def lookup(self, step):
        """While no lookup returns, nodes keep their membership and still remove a dead one."""
        self._cluster.wait_settled()
        member = self._cluster[step.nodes[0]]
        kills = step.how == "while killed"
        survivors = self._cluster.others(member) if kills else self._cluster.members
        with self._keeping_members(survivors):
            with self._cluster.stalled_lookups():
                if kills:
                    member.kill()
                pause(step.seconds)
                wait_until(lambda: self._cluster.agree(survivors),
                           "the running nodes agree while lookups stall", PATIENCE)
            member.start()

    def _owner(self, step):
        """Gives the step's node, or the next that has shards: a flapping one gets none at first."""
        self._cluster.wait_settled()
        members, first = self._cluster.members, step.nodes[0] - 1
        owners = wait_until(lambda: set(members[first].owners(TYPE)) - {None},
                            f"a node owns shards of {TYPE}")
        return next(one for one in members[first:] + members[:first] if one.name in owners)

    @contextlib.contextmanager
    def _client_beside(self, member):
        try:
            beside = self._cluster.others(member)[0]
            with shardbus.connect(beside.address, timeout=PATIENCE) as bus:
                yield bus
        except shardbus.ShardbusError as error:
            raise AssertionError(f"a call to an entity of {member.name}: {error!r}") from error

    def _entities_at(self, member, bus, count):
        owners = member.owners(TYPE)
        assert member.name in owners, f"{member.name} lost its shards of {TYPE}"
        names = (f"trial-{number}" for number in self._numbers)
        own = (name for name in names
               if owners[shardbus.shard_of(name.encode(), SHARDS)] == member.name)
        return [bus.entity(TYPE, name) for name in itertools.islice(own, count)]

    @contextlib.contextmanager
    def _keeping_states(self, member, count, size):
        with self._client_beside(member) as bus:
            entities = self._entities_at(member, bus, count)
            for entity in entities:
                entity.ask("fill", {"size": size}, timeout=PATIENCE)
            yield entities
            for entity in entities:
                found = entity.ask("unload", timeout=PATIENCE)
                assert (found["size"], found["crc"]) == (size, zlib.crc32(ballast(size))), (
                    f"{entity} has {found['size']} of {size} bytes, or other ones")

    @contextlib.contextmanager
    def _keeping_members(self, members):
        def incarnations():
            view = wait_until(members[0].view, "a list of members")
            return {one.name: view[one.name][2] for one in members if one.name in view}

        before = incarnations()
        yield
        self._cluster.wait_settled()
        after = incarnations()
        assert after == before, f"healthy nodes were removed: {before} became {after}"

    def _restart(self, member, seconds=0):
        code = member.stop()
        assert code == 0, f"the graceful shutdown of {member.name} ended with {code}"
        pause(seconds)
        member.start()

    @staticmethod
    def _saturate(entity, size):
        piece = 100_000
        asks = [entity.ask_future("echo", {"data": ballast(piece)}, timeout=PATIENCE)
                for _ in range(size // piece)]
        assert all(ask.result() == ballast(piece) for ask in asks), f"{entity} changed a payload"
