"""The PUB port with many subscribers that do not read."""

import zmq
from plain import flags, push
from waiting import wait_until

SMALL_BUFFERS = {"rcvhwm": 1, "rcvbuf": 4096}


def stall(node, sockets, count, prefix="topic/"):
    stalled = [sockets.connect(zmq.SUB, node.daemon.fields["pub"], **SMALL_BUFFERS)
               for _ in range(count)]
    for one in stalled:
        one.subscribe(prefix)
    wait_until(lambda: node.counter("pub_subscribers") == count)
    return stalled


def test_small_events_cannot_fill_the_queues_of_many_subscribers(cluster, sockets):
    node = cluster.add("a", *flags())
    stalled, reader = stall(node, sockets, 100), sockets.sub(node.daemon, rcvhwm=0)
    push(sockets.push(node.daemon), ([number, bytes(200)] for number in range(50_000)))
    assert [value[0] for value in reader.values(50_000)] == list(range(50_000))
    assert node.counter("pub_disconnects") > len(stalled) / 2


def test_subscribers_of_quiet_topics_do_not_get_a_slow_one_cut_off(cluster, sockets):
    node = cluster.add("a", *flags())
    stall(node, sockets, 100, "topic/quiet/")
    late = sockets.sub(node.daemon, **SMALL_BUFFERS)
    push(sockets.push(node.daemon), ([number, bytes(200)] for number in range(50_000)))
    wait_until(lambda: node.counter("pub_events") == 50_000)
    assert node.counter("pub_disconnects") == 0
    assert len(late.values(50_000)) == 50_000


def test_stalled_subscribers_are_cut_off_in_few_rounds(cluster, sockets):
    node = cluster.add("a", *flags())
    stalled, seen = stall(node, sockets, 40), set()
    push(sockets.push(node.daemon), [bytes(1_000_000)] * 80)

    def all_are_cut():
        seen.add(node.counter("pub_disconnects"))
        return len(stalled) in seen

    wait_until(all_are_cut)
    assert seen <= {0, 1, 3, 7, 15, 31, 40}
