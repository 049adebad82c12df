"""The nodes and runners of a test run. Most scenarios share them, since starts are slow."""

import contextlib
import pathlib

from daemons import Daemon, free_port
from keyed import Keys
from postgres import Postgres
from runners import Runner, embeds_node

# A loaded machine may stall a process for seconds; no scenario relies on these timeouts.
PATIENT = ("--handoff-timeout", "30s", "--store-timeout", "30s", "--failure-timeout", "30s")


class Site:
    """One store and two addresses, `a` and `b`. A node runs at one of them at a time."""

    def __init__(self, folder, options=(), keyed=False, ping="15s", store=None):
        # Sites that share a database need different cluster names.
        cluster = folder.name if store else "shardbus"
        store = store or f"sqlite:{folder}/store.db"
        self.membership = {"store": store, "cluster": cluster}  # what another node needs to join
        self.addresses = {name: f"tcp://127.0.0.1:{free_port()}" for name in "ab"}
        self.keys, self.stranger_key = {}, None
        self._options = ("--cluster", cluster, "--store", store, "--ping-interval", ping,
                         *PATIENT, *options)
        if keyed:
            self._options += self._make_keys(Keys(folder / "keys"))
        self._stack = contextlib.ExitStack()
        self.start("a")

    def _make_keys(self, keys):
        reader, stranger = keys.admit("reader", call={"probe": ["get"]}), keys.make("stranger")
        for name in ("0.key", "z.key"):  # whatever the order, a wrong key comes first
            (keys.server_keys / name).write_text(pathlib.Path(keys.make("old" + name[0])
                                                              .public_file).read_text())
        self.keys = {"admin": keys.admin.secret_file, "reader": reader.secret_file,
                     "stranger": stranger.secret_file, "node": keys.node.public_file,
                     "other_node": stranger.public_file, "folder": str(keys.server_keys),
                     "node_secret": keys.node.secret_file}
        self.stranger_key = stranger.public
        self.membership["node_key"] = keys.node.secret_file
        return keys.options()

    def start(self, name):
        self.node = self._stack.enter_context(Daemon(*self._options, listen=self.addresses[name]))
        self.node.ready()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._stack.close()


class Processes:
    """Keeps the runners of one pair of languages, and a node that they are connected to."""

    def __init__(self, folders):
        self._folders = folders
        self._languages = {}
        self._runners = {}
        self._shared = None
        self._postgres = None
        self._stack = contextlib.ExitStack()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self._stack:
            self.reset()

    def use(self, caller, host):
        if self._languages != {"caller": caller, "host": host}:
            self.reset()
            self._languages = {"caller": caller, "host": host}
        for runner in self._runners.values():
            runner.forget_events()

    def reset(self):
        for role in list(self._runners):
            self.kill(role)
        self._drop_shared()

    def runner(self, role):
        if role not in self._runners:
            self._runners[role] = Runner(self._languages[role])
        return self._runners[role]

    def kill(self, role):
        self._runners.pop(role).kill()
        self._drop_shared()

    def new_site(self, options=(), keyed=False):
        store = None
        if any(map(embeds_node, self._languages.values())):  # nodes cannot share SQLite
            self._postgres = self._postgres or self._stack.enter_context(Postgres({"fsync": "off"}))
            store = self._postgres.url
        return Site(self._folders.mktemp("site"), options, keyed, store=store)

    def exclusion(self, item):
        """Returns why a scenario or step does not apply to this pair of languages, or None."""
        reasons = (item.get(f"not_for_{role}", {}).get(name)
                   for role, name in self._languages.items())
        return "; ".join(filter(None, reasons)) or None

    def shared_site(self):
        """The host has a worker on it, and the caller the client `shared`."""
        if self._shared is None:
            self._shared = self.new_site()
            place = {"addresses": [self._shared.addresses["a"]], "timeout_ms": 30000}
            hosting = self.runner("host").start("host", worker="shared", **place,
                                                **self._shared.membership)
            self.runner("caller").call("connect", client="shared", **place)
            assert hosting.result(60) == {}
        return self._shared

    def _drop_shared(self):
        if self._shared is None:
            return
        with self._shared:
            self._shared = None
            if "caller" in self._runners:
                self._runners["caller"].call("close", client="shared")
            if "host" in self._runners:
                self._runners["host"].call("stop", worker="shared")
