"""The fixed times of PROTOCOL.md that take a minute to observe."""

import time

import pytest
from caller import error
from daemons import Daemon
from raw_peer import wait_until


@pytest.mark.full
def test_what_an_idle_script_leaves_behind_expires(connect, tmp_path):
    url = f"sqlite:{tmp_path}/data.db"
    with Daemon("--store", url, "--builtin-persistence", "state") as node:
        script, watcher = connect(node.ready()), connect(node)
        script.ask("kv", "large", "set", "x" * 900_000)
        first = script.admin("store_state", {"type": "kv", "id": b"large"})
        rest = {"transfer": first["transfer"], "offset": len(first["data"])}
        assert rest["offset"] < first["size"]
        began = time.monotonic()
        page = script.admin("events", {"topic": "entities"})
        assert watcher.admin("status")["sessions"] == 2
        wait_until(lambda: watcher.admin("status")["sessions"] == 1, "the session expires", 100)
        assert time.monotonic() - began >= 60
        watcher.admin("store_state", {"type": "kv", "id": b"large"})  # old results go only now
        assert watcher.admin("store_part", rest) == error("overloaded")
        assert watcher.admin("events", {"topic": "entities", "stream": page["stream"],
                                        "after": page["next"]})["missed"]
