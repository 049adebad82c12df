"""The commands of shardbusctl 0.2.0 for several databases.

The fixture `new_database` comes from outside. It returns the URL, without a password, of an empty
PostgreSQL database.
"""

from v0_1.harness import start_broker

from .support import check_fields, offline


def test_add_move_and_remove(new_database):
    first, second = new_database(), new_database()

    def store(command, code=0):
        return offline("store", *command.split(), "--store", first, "--cluster", "shardbus",
                       "--timeout", "1m", code=code)

    with start_broker("a", "--store", first, "--store-timeout", "60s",
                      "--builtin-persistence", "state") as broker:
        broker.ctl("ask", "counter", "c", "add", '{"amount": 3}')
        check_fields("store add", store(f"add second {second}"))
        store("move counter --to third", code=2)
        check_fields("store move --dry-run", store("move counter --to second --dry-run"))
        check_fields("store move",
                     store("move counter --to second --shards 0-254,255 --batch 100 --rest 1ms"))
        check_fields("store databases", store("databases"))
        check_fields("store move --rollback", store("move counter --rollback"))
        check_fields("store move --drop-source", store("move counter --drop-source"))
        check_fields("store remove", store("remove second"))
        assert broker.ctl("ask", "counter", "c", "get")["reply"] == 3
