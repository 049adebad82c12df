"""The cluster harness: real nodes, the processes attached to them, and questions to them.

    with Cluster("--failure-timeout", "20s", fixed=True) as cluster:
        a, b, c = cluster.start("a", "b", "c")
        a.attach(sys.executable, "worker.py", a.address)
        cluster.wait(types=["cart"])
        b.kill()
        cluster.wait_settled()
        b.start()
        assert cluster.ask("cart", "c1", "get") == 0

A folder adds its own conveniences in a subclass. `seeds_of`, `flags_of`, `launch` and `node_class`
are there to be overridden.
"""

import contextlib
import pathlib
import signal
import subprocess

from daemons import PATIENCE, SLOWER, SOURCE, Daemon, Process, ctl, ctl_json, environment
from ports import free_address
from raw_peer import ask_once, ask_or_raise
from waiting import wait_until

ANY_PORT = "tcp://127.0.0.1:0"
# For tests in which no node is to be removed for its silence, however slow the machine is.
PATIENT = ("--failure-timeout", "60s", "--stable-after", "60s")


def patiently(words):
    """Gives shardbusctl time for a busy machine, unless the test sets a timeout."""
    return words if "--timeout" in words else ("--timeout", f"{PATIENCE * SLOWER}s", *words)


class Node:
    """One place in a cluster. Its name stays, and its processes come and go.

    `daemon` is the running process or None. `helpers` are the processes attached to it.
    """

    def __init__(self, cluster, name, flags=(), listen=ANY_PORT, seeds=None, **popen):
        self.cluster, self.name, self.flags = cluster, name, list(flags)
        self.listen, self.seeds, self.popen = listen, seeds, popen
        self.address = None if listen.endswith(":0") else listen
        self.daemon, self.helpers, self.paused = None, [], False
        self._latest, self._processes = None, []
        self._client = None

    def __repr__(self):
        return f"<node {self.name} at {self.address}>"

    def start(self, wait=True):
        """Starts the node unless it runs, and waits for its ready line. Starts no helpers."""
        if self.daemon is None:
            self.daemon = self._latest = self.cluster.launch(self)
            self._processes.append(self.daemon)
        if wait and not self.daemon.fields:
            self.daemon.ready()
            if self.listen.endswith(":0"):
                self.address = self.daemon.address
        return self

    def attach(self, *command, **options):
        """As `Cluster.spawn`, for a process that is paused, killed and stopped with this node."""
        options = {"name": f"{self.name}.helper", **self.popen, **options}
        self.helpers.append(self.cluster.spawn(*command, **options))
        self._processes.append(self.helpers[-1])
        return self.helpers[-1]

    def send(self, number, daemon=True, helpers=True):
        """Sends a signal. After SIGSTOP, the processes stand still when this returns."""
        if daemon and self.daemon:
            self.daemon.send(number)
            if number in (signal.SIGSTOP, signal.SIGCONT):
                self.paused = number == signal.SIGSTOP
        for helper in self.helpers if helpers else ():
            helper.send(number)

    def pause(self, **which):
        self.send(signal.SIGSTOP, **which)

    def resume(self, **which):
        self.send(signal.SIGCONT, **which)

    def kill(self, daemon=True, helpers=True):
        self.send(signal.SIGKILL, daemon, helpers)
        if daemon and self.daemon:
            self.wait_ended()
        while helpers and self.helpers:
            self.helpers.pop().close()

    def stop(self, patience=2 * PATIENCE * SLOWER):
        """Lets the node leave in order, then kills its helpers. Returns the node's exit code."""
        self.daemon.terminate()
        code = self.wait_ended(patience)
        self.kill()
        return code

    def wait_ended(self, patience=2 * PATIENCE * SLOWER):
        """Waits for a node that is ending, and returns its exit code. Its helpers stay."""
        code = self.daemon.wait(patience)
        self.daemon.close()
        self.daemon, self.paused = None, False
        self.close_client()
        return code

    def restart(self, kill=True):
        if kill:
            self.kill()
        else:
            assert self.stop() == 0, self.log()
        return self.start()

    def lines(self):
        """Returns the log so far of the latest process, even if that has ended."""
        return self._latest.lines()

    def log(self):
        """Returns the log so far of this node and its helpers, through all restarts."""
        return "\n".join(line for process in self._processes for line in process.lines())

    @property
    def client(self):
        """A client of the Python package. It is closed when the node ends."""
        import shardbus  # here, because most tests do without it

        self._client = self._client or shardbus.connect(self.address, timeout=PATIENCE * SLOWER)
        return self._client

    def close_client(self):
        client, self._client = self._client, None
        if client:
            client.close()

    def ask(self, type_name, entity, method, payload=None):
        """Asks once over a raw connection, for a tenth of shardbusctl's CPU. Raises NoReply."""
        return ask_or_raise(self.address, type_name, entity, method, payload)

    def admin(self, method, payload=None, node=""):
        """Asks `$node` (lib/wire/ADMIN.md): this node, or through it the one named."""
        return ask_or_raise(self.address, "$node", node, method, payload)

    def poll(self, method, payload=None):
        """As `admin`, for conditions: returns None if the node does not answer promptly."""
        return ask_once(self.address, "$node", "", method, payload, patience=2 * SLOWER)

    def counter(self, name):
        return self.admin("status")["counters"][name]

    def view(self):
        """Returns name -> (state, reachable, incarnation) as this node sees it, or None."""
        rows = self.poll("members")
        return {row["name"]: (row["state"], row["reachable"], row["incarnation"])
                for row in rows} if rows else None

    def owners(self, type_name="counter"):
        """Returns the owner's name, or None, for each shard; nothing for an unknown type."""
        tables = self.admin("shards", {"type": None})
        rows = [row for table in tables if table["type"] == type_name for row in table["shards"]]
        if not rows or any(row[1] for row in rows):
            return [row[1] for row in rows]
        exact = self.admin("owners", {"type": type_name})  # `shards` omits those without a host
        return [None if node is None else exact["nodes"][node]
                for table in exact["types"] for node in table["owners"]]

    def where(self, type_name, entity):
        return self.admin("where", {"type": type_name, "id": entity.encode()})

    def ctl(self, *words, **run):
        """Runs shardbusctl against this node, and returns the completed process."""
        return ctl(*patiently(words), node=self.address, **{"env": self.cluster.env, **run})

    def ctl_json(self, *words):
        """Runs shardbusctl --json, which has to succeed, and returns what it printed."""
        return ctl_json(*patiently(words), node=self.address, env=self.cluster.env)


class Host(Process):
    """An application with an embedded node. It prints its address, and leaves when stdin ends."""

    def __init__(self, *command, **options):
        super().__init__(*command, stdin=subprocess.PIPE, **options)
        self.fields = {}

    def ready(self):
        self.address = self.fields["listen"] = self.line()
        return self

    def terminate(self):
        self.process.stdin.close()


class Cluster(contextlib.ExitStack):
    """Named nodes. At its end it closes what was entered into it, then kills every process.

    `flags` go to every node. With `fixed`, a node keeps its address over restarts and has all
    nodes as seeds; otherwise it listens on port 0 and joins through running nodes. With `folder`,
    the log of each process is also written there. `env` is the environment of all processes.
    """

    node_class = Node

    def __init__(self, *flags, fixed=False, folder=None, env=None):
        super().__init__()
        self.flags, self.fixed, self.env = list(flags), fixed, env
        self.folder = folder and pathlib.Path(folder)
        self.nodes = {}
        self._processes = []

    def __exit__(self, *error):
        with contextlib.ExitStack() as last:
            for process in self._processes:
                last.callback(process.close)
            for node in self.nodes.values():
                last.callback(node.kill)
            for node in self.nodes.values():
                last.callback(node.close_client)
            return super().__exit__(*error)

    def __getitem__(self, name):
        return self.nodes[name]

    def __iter__(self):
        return iter(list(self.nodes.values()))

    @property
    def alive(self):
        return [node for node in self if node.daemon]

    @property
    def first(self):
        """The first node that runs and is not paused. The cluster's questions go to it."""
        return next(node for node in self.alive if not node.paused)

    @property
    def address(self):
        return self.first.address

    @property
    def client(self):
        return self.first.client

    def others(self, node):
        return [other for other in self.alive if other is not node]

    def define(self, name, *flags, listen=None, **options):
        """Adds a node without starting it. `options` are `seeds` (addresses) and those of Popen."""
        assert name not in self.nodes or not self[name].daemon, f"{name} is running"
        listen = listen or (free_address() if self.fixed else ANY_PORT)
        self.nodes[name] = self.node_class(self, name, flags, listen, **options)
        return self[name]

    def add(self, name, *flags, **options):
        """Defines and starts a node. The others may not count it yet: see `wait`."""
        return self.define(name, *flags, **options).start()

    def start(self, *names):
        """Starts these nodes, or all that are defined, and returns them once all are ready."""
        nodes = [self.nodes.get(name) or self.define(name) for name in names or self.nodes]
        for node in nodes:
            # With fixed addresses they start together, as --min-members requires.
            node.start(wait=not self.fixed)
        for node in nodes:
            node.start()
        self.wait()
        return nodes

    def form(self, *names):
        """As `start`, for a new cluster whose shards are given out only when all nodes are up.

        This saves the half second of CPU that rebalancing costs after each join. The first node
        is the oldest; the others join in any order.
        """
        together = ("--min-members", str(len(names)))
        first = self.define(names[0], *together, listen=free_address(), seeds=[])
        first.start(wait=False).daemon.wait_for_log("daemon.started")
        for name in names[1:]:
            self.define(name, *together, seeds=[first.address]).start(wait=False)
        return self.start(*names)

    def seeds_of(self, node):
        if node.seeds is not None:
            return node.seeds
        if self.fixed:
            return [one.address for one in self]
        return [one.address for one in self.others(node) if one.address][:2]

    def flags_of(self, node):
        seeds = ",".join(self.seeds_of(node))
        return ["--name", node.name, *(["--seeds", seeds] if seeds else []), *self.flags,
                *node.flags]

    def launch(self, node):
        """Starts the process of a node: a Daemon, or in a subclass perhaps a Host."""
        return Daemon(*self.flags_of(node), listen=node.listen, **self.options_of(node))

    def options_of(self, node):
        return {"name": node.name, "env": self.env, "folder": self.folder, **node.popen}

    def spawn(self, *command, ready=True, **options):
        """Starts a worker or another program that can import the Python package.

        With `ready`, waits for the first line that it prints, and keeps it in `first_line`.
        """
        env = {**(self.env or environment()), "PYTHONPATH": str(SOURCE / "bindings/python")}
        options = {"stdin": subprocess.PIPE, "env": env, "folder": self.folder, **options}
        process = Process(*command, **options)
        self._processes.append(process)
        process.first_line = process.line() if ready else None
        return process

    def worker(self, node, classes, **options):
        """Runs a Python worker for a node in this process, until the cluster ends."""
        import shardbus  # here, because most tests do without it

        return self.enter_context(shardbus.Worker(node.address, classes, **options))

    def wait(self, members=None, types=(), via=None):
        """Waits until so many members (default: all that run) are ready and host the types."""
        wanted = [word for name in types for word in ("--type", name)]
        done = (via or self.first).ctl("wait", "--members", str(members or len(self.alive)),
                                       *wanted)
        assert done.returncode == 0, done.stderr

    def agree(self, nodes=None):
        """Whether these nodes (default: all that run) see exactly each other, up and reachable."""
        nodes = nodes or self.alive
        view = nodes[0].view()
        return (view is not None and set(view) == {node.name for node in nodes}
                and all(state == "up" and reachable for state, reachable, _ in view.values())
                and all(node.view() == view for node in nodes[1:]))

    def settled(self, nodes=None):
        """Whether the nodes agree, are ready, and have no shard on its way."""
        statuses = (node.poll("status") for node in nodes or self.alive)
        return self.agree(nodes) and all(
            status and status["ready"] and status["moves_open"] == 0 for status in statuses)

    def wait_settled(self, nodes=None, patience=PATIENCE * SLOWER):
        wait_until(lambda: self.settled(nodes), "the nodes agree and are ready", patience)

    def coordinator(self):
        return self.nodes.get(self.admin("status")["coordinator"])

    def counted(self, name):
        """Returns the sum of a counter over the running nodes."""
        return sum(node.counter(name) for node in self.alive)

    def log(self):
        """Returns what all nodes and their helpers have logged so far."""
        return "\n".join(node.log() for node in self)

    def ask(self, type_name, entity, method, payload=None):
        return self.first.ask(type_name, entity, method, payload)

    def admin(self, method, payload=None, node=""):
        return self.first.admin(method, payload, node)

    def owners(self, type_name="counter"):
        return self.first.owners(type_name)

    def where(self, type_name, entity):
        return self.first.where(type_name, entity)

    def ctl(self, *words, **run):
        return self.first.ctl(*words, **run)

    def ctl_json(self, *words):
        return self.first.ctl_json(*words)
