"""Right keys are never reported as wrong, however a handshake fails at first."""

from daemons import Daemon
from keyed import access_text, fixture_keys  # noqa: F401
from proxy import Proxy


def port_of(node):
    return int(node.ready().address.rpartition(":")[2])


class CutsHandshakes(Proxy):
    """Ends the first connections after their greeting, which is all that a probe reads."""

    def __init__(self, target, count):
        self.left = count
        super().__init__(target, rate=20_000)

    def opened(self, connection):
        self.left -= 1
        self.cut_after = 100 if self.left >= 0 else None


def test_two_broken_handshakes_are_no_wrong_server_key(keys):
    with keys.daemon() as node, CutsHandshakes(port_of(node), 2) as proxy:
        assert keys.ctl_json("--timeout", "30s", "ask", "counter", "c", "get",
                             node=proxy.address) == {"reply": 0}
        assert proxy.left < 0


def test_one_refusing_node_does_not_hide_one_with_another_key(keys):
    second = keys.admit_node("second")
    outdated = keys.folder / "outdated.toml"
    outdated.write_text(access_text({}, keys.nodes))
    with (Daemon("--node-key", keys.node.secret_file, "--access-file", outdated) as refusing,
          keys.daemon(key=second) as admitting, Proxy(port_of(admitting), rate=20_000) as slow):
        both = f"{refusing.ready().address},{slow.address}"
        assert keys.ctl_json("--timeout", "30s", "ask", "counter", "c", "get",
                             node=both) == {"reply": 0}
