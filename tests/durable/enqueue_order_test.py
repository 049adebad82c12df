"""A receiver keeps the order of stored tells if two owners of their queue deliver them."""

import msgpack
import shardbus
from raw_peer import ASK, ERROR, REPLY, RawPeer, pack


@shardbus.define("list", shards=1, redelivery=shardbus.Redelivery())
class List:
    state: list[str]

    async def put(self, item: str):
        if item.startswith("failing"):
            raise RuntimeError("not yet")
        self.state.append(item)


def deliver(peer, *messages):
    """Sends (item, the item before) as a queue would, in one frame. Gives the kinds of answer.

    None as the item before makes it an ordinary ask.
    """
    def envelope(item, after):
        headers = {"op": item}
        if after is not None:
            headers |= {"$outbox": True, "$tries": [0, 0, 0], "$after": after.encode()}
        return pack(ASK, 0, 1, "list", b"", "put", None, None, 60_000, 0, headers,
                    msgpack.packb({"item": item}))

    peer.send(b"".join(envelope(*one) for one in messages))
    return sorted(peer.receive(REPLY, ERROR)[0] for _ in messages)


def test_none_overtakes_a_message_that_was_repeated_while_it_ran_and_then_failed(cluster, database):
    node = cluster.add("a", "--builtin-types=false", "--store", database.url)
    cluster.worker(node, [List])
    with RawPeer(node.address) as peer:
        for turn in range(30):  # calls travel together only once they are known to be quick
            first, failing = f"first {turn}", f"failing {turn}"
            answers = deliver(peer, (first, ""), (failing, first), (failing, first))
            assert answers == [REPLY, ERROR, ERROR]
            assert deliver(peer, (f"third {turn}", failing)) == [ERROR]


def test_none_overtakes_a_message_whose_id_an_open_ask_has_too(cluster, database):
    node = cluster.add("a", "--builtin-types=false", "--store", database.url)
    cluster.worker(node, [List])
    with RawPeer(node.address) as peer:
        for turn in range(30):
            second = f"second {turn}"
            assert deliver(peer, (second, None), (second, "not applied")) == [REPLY, REPLY]
            assert deliver(peer, (f"third {turn}", second)) == [ERROR]
