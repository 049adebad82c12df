"""Workers get even shares, wherever and whenever they join."""

import collections

from deployment import SHAPES, SHARDS, cases, ids
from fleet import stop
from waiting import wait_until

THREE = ("three-durable", "three-memory")


@cases("one-memory", shape=SHAPES)
def test_from_one_worker_to_four_and_back_to_two(deploy):
    site = deploy()
    workers = [site.join()]
    with site.under_load() as progress:
        workers += [site.launch_worker() for _ in range(3)]
        site.even(*workers)
        progress()
        assert set(site.read(ids(100), "pid")) == {one.process.pid for one in workers}
        for worker in workers[:2]:
            stop(worker)
        site.even(*workers[2:])


@cases(shape=SHAPES)
def test_added_workers_take_over_idle_entities(deploy):
    site, carts = deploy(), ids(2000)
    workers = [site.join()]
    site.each(carts, "add")
    workers += [site.launch_worker([site["a"]]) for _ in range(3)]
    site.even(*workers)
    served = collections.Counter(site.read(carts, "pid"))
    assert len(served) == 4 and all(400 <= count <= 600 for count in served.values()), served
    assert set(site.read(carts)) == {1}


@cases(shape=THREE)
def test_a_node_with_more_workers_gets_more_shards(deploy):
    site = deploy()
    workers = [site.join([site["b"]])]
    with site.under_load():
        workers += [site.launch_worker([site[name]]) for name in "ccaaa"]
        site.even(*workers)
        for worker in workers[4:]:
            stop(worker)
        site.even(*workers[:4])


@cases(shape=THREE)
def test_workers_spread_out_again_after_a_rolling_restart(deploy):
    site, carts = deploy(), ids(200)
    nodes = list(site)
    site.add("front", "--proxy", "true")  # the load's own connection is not what is tested
    workers = [site.join(nodes) for _ in range(3)]
    site.each(carts, "add")
    with site.under_load() as progress:
        for node in nodes:
            node.restart(kill=False)
            site.wait_settled()
            progress()
        wait_until(lambda: sorted(row["node"] for row in site.workers().values()) == list("abc"),
                   "each node has a worker")
        site.even(*workers)
    assert set(site.read(carts)) == {1}


@cases(shape=THREE)
def test_a_type_runs_only_on_nodes_with_all_its_roles(deploy):
    site = deploy(a=["--roles", "gpu"], b=["--roles", "eu,gpu,ssd"], c=["--roles", "eu"])
    site.even(*(site.join(list(site), roles=roles) for roles in (["gpu", "eu"], ["eu", "gpu"])))
    assert set(site.owners("cart")) == {"b"}
    misplaced = site.launch_worker([site["a"], site["c"]], roles=["eu", "gpu"])
    assert misplaced.wait() != 0 and "lacks the role" in misplaced.log()


@cases(shape=THREE)
def test_zones_get_equal_shares(deploy):
    site = deploy(a=["--zone", "east"], b=["--zone", "east"], c=["--zone", "west"])
    for _ in site:
        site.join(spread_zones=True)
    wait_until(lambda: site.owners("cart").count("c") >= SHARDS // 2 - 1, "west has half")
