"""An entity whose view is whatever it was last given."""

import msgpack
import shardbus
from daemons import PATIENCE


def document_type(view=True, name="doc"):
    @shardbus.host(name, persistence="state", shards=7, view=view)
    class Document:
        def __init__(self, ctx):
            self.ctx, self.packed, self.writes = ctx, b"\xc0", 0

        def put(self, packed):
            self.packed = packed
            self.writes += 1
            return self.writes

        def erase(self):
            self.ctx.erase()

        def view(self):
            return msgpack.unpackb(self.packed, timestamp=3, strict_map_key=False)

        def save(self):
            return [self.packed, self.writes]

        def load(self, state):
            self.packed, self.writes = state

    return Document


def serve(cluster, url, view=True, name="a"):
    node = cluster.add(name, "--store", url)
    worker = cluster.worker(node, [document_type(view)])
    cluster.wait(types=["doc"])
    return node, worker


def put(node, views):
    """Returns how often each entity has been written."""
    asks = [node.client.entity("doc", name).ask_future(
        "put", msgpack.packb(view, datetime=True), PATIENCE) for name, view in views.items()]
    return [ask.result() for ask in asks]


def rows(*nodes, **query):
    """Reads all pages, from each node in turn."""
    found, after = [], None
    while True:
        page = nodes[0].admin("query", {"type": "doc", "after": after, **query})
        found += [(name.decode(errors="replace"), view) for name, view in page["rows"]]
        nodes, after = (*nodes[1:], nodes[0]), page["next"]
        if after is None:
            return found


def ids(node, *where, **options):
    return [row.id for row in node.client.query("doc", list(where), timeout=PATIENCE, **options)]
