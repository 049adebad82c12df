"""In PostgreSQL, and so in an archive, an entity's row may lag behind its last event."""

from counter_load import ONE
from daemons import ctl_json
from several import sql


def test_a_restore_into_sqlite_raises_the_revision_to_the_last_event(start, database, tmp_path):
    node = start(1)[1]
    for name in ("behind", "ahead") * 3:
        node.ask("counter", name, "add", ONE)
    sql(database, "UPDATE shardbus.entities SET revision = 1, epoch = 0 WHERE id = 'behind';"
                  "UPDATE shardbus.entities SET revision = 9 WHERE id = 'ahead'")
    archive, url = tmp_path / "archive", f"sqlite:{tmp_path}/db"
    ctl_json("store", "backup", archive, "--store", database.url)
    assert ctl_json("store", "verify", archive)["damaged"] == 0
    ctl_json("store", "restore", archive, "--store", url)
    behind = ctl_json("state", "counter", "behind", "--store", url)
    assert (behind["revision"], behind["epoch"]) == (3, database.events("counter")[-1].epoch)
    assert ctl_json("state", "counter", "ahead", "--store", url)["revision"] == 9
