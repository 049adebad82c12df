"""`python -m shardbus dev` keeps the stored views in step with the code."""

import json

from dev_test import HTTP, Dev, save

APP = '''
import dataclasses, shardbus

@dataclasses.dataclass
class State:
    price: int = 0
    {field}

@shardbus.host("lot", shards=1, persistence="state", view={view})
class Lot:
    state: State
    def bid(self, price): self.state.price = price
    def view(self): return self.state

@shardbus.host("hooked", shards=1, persistence="state", view={view})
class Hooked(Lot):
    @shardbus.on_activate
    def started(self): pass

@shardbus.host("broken", shards=1, persistence="state", view={view})
class Broken(Lot):
    def view(self): return 1 / 0
'''


def test_a_reload_writes_the_views_and_leaves_the_states(tmp_path):
    def views(kind):
        return [row["view"] for row in json.load(HTTP.open(f"{dev.url}/v1/{kind}"))["rows"]]

    app = tmp_path / "app.py"
    save(app, APP.format(field="", view=False))
    dev = Dev(tmp_path, app)
    try:
        dev.expect("Serving")
        assert [dev.ask(kind, "bid", 5) for kind in ("lot", "hooked", "broken")] == [None] * 3
        for field in ("cuont", "count"):  # a stored `cuont` would fail the next recovery
            save(app, APP.format(field=f"{field}: int = 0", view=True))
            shown = dev.expect("(?s).*?Reloaded")[0]
            assert views("lot") == [{"price": 5, field: 0}]
            assert "reindex hooked`" in shown and "reindex broken`" in shown
    finally:
        dev.process.terminate()
        dev.process.wait()
