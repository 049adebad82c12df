"""H118: any cluster or type name either comes back unchanged in a label, or is refused."""

import pytest
import shardbus
from daemons import Daemon, free_port, read_line, run_daemon
from http_cluster import HTTP, fetch
from prometheus_client.parser import text_string_to_metric_families
from raw_peer import ask_once, wait_until
from shipped import promtool

ACCEPTED = ['a"b', "a\\", "a\nb", "ü", "a\\nb", '",x="y"} 1', "x" * 64]
REFUSED = {"invalid UTF-8": "a\udcff", "empty": "", "5000 characters": "x" * 5000}


def label_values(url, label, metric=None):
    """Parses the node's page with two independent parsers."""
    page = fetch(url + "/metrics")
    promtool("check", "metrics", page=page)
    return {sample.labels.get(label) for family in text_string_to_metric_families(page.decode())
            for sample in family.samples if metric in (None, sample.name)}


def entity_class(name):
    @shardbus.host(name, shards=1)
    class Entity:
        def __init__(self, context):
            pass

        def get(self):
            return 1

    return Entity


@pytest.mark.parametrize("name", [
    one if one == '",x="y"} 1' else pytest.param(one, marks=pytest.mark.full) for one in ACCEPTED])
def test_a_cluster_name_comes_back_unchanged(name):
    http = f"127.0.0.1:{free_port()}"
    with Daemon("--cluster", name, "--http-listen", http) as node:
        read_line(node.process.stdout, "shardbusd")  # such names break the ready line's fields
        assert label_values(f"http://{http}", "cluster") == {name}


@pytest.mark.parametrize("case", REFUSED)
def test_a_cluster_name_is_refused(case):
    done = run_daemon("--listen", "tcp://127.0.0.1:0", "--cluster", REFUSED[case], *HTTP,
                      errors="replace")
    assert done.returncode == 2 and "cluster" in done.stderr


def test_type_names_come_back_unchanged_or_are_refused():
    with Daemon("--builtin-types", "false", *HTTP) as node:
        url = node.ready().fields["http"]
        for name in REFUSED.values():
            with pytest.raises((shardbus.InvalidArgument, shardbus.TooLarge)):
                entity_class(name)
        with shardbus.Worker(node.address, [entity_class(name) for name in ACCEPTED]):
            for name in ACCEPTED:
                wait_until(lambda name=name: ask_once(node.address, name, "x", "get"), name)
            assert label_values(url, "type", "shardbus_type_messages_total") == set(ACCEPTED)
            wait_until(lambda: label_values(url, "type", "shardbus_shard_message_rate")
                       == set(ACCEPTED), "a series for each busy shard")
