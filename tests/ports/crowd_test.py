"""The PUB port with many subscribers that do not read."""

from plain import flags, push
from waiting import wait_until


def stall(node, sockets, count):
    return [sockets.sub(node.daemon, rcvhwm=1, rcvbuf=4096) for _ in range(count)]


def test_small_events_cannot_fill_the_queues_of_many_subscribers(cluster, sockets):
    node = cluster.add("a", *flags())
    stalled, reader = stall(node, sockets, 100), sockets.sub(node.daemon, rcvhwm=0)
    push(sockets.push(node.daemon), ([number, bytes(200)] for number in range(50_000)))
    assert [value[0] for value in reader.values(50_000)] == list(range(50_000))
    assert node.counter("pub_disconnects") > len(stalled) / 2


def test_stalled_subscribers_are_cut_off_in_few_rounds(cluster, sockets):
    node = cluster.add("a", *flags())
    stalled, seen = stall(node, sockets, 40), set()
    push(sockets.push(node.daemon), [bytes(1_000_000)] * 80)

    def all_are_cut():
        seen.add(node.counter("pub_disconnects"))
        return len(stalled) in seen

    wait_until(all_are_cut)
    assert seen <= {0, 1, 3, 7, 15, 31, 40}
