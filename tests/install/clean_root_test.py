"""Installs the packages on a clean Debian 12 that runs systemd, and uses them as documented.

The machine has a network of its own, so the documented ports are free. The tests are the steps of
one installation's life, and run in this order.
"""

import re
import shutil

import debs
import pytest
from daemons import SOURCE
from debian_root import DOWNLOADS, clean_root, container, needs_root, run_online

pytestmark = needs_root
INSTALL = "apt-get install -y --no-install-recommends"
RUNTIME = " ".join(f"./{name}_*.deb" for name in (debs.LIBRARY, debs.HTTP, debs.PROGRAMS))
# Debian's own compiler and CMake cannot build shardbus, but must still build programs that use it.
TOOLS = "g++ cmake ninja-build python3-zmq python3-msgpack logrotate"
CTL = ("shardbusctl --client-key /etc/shardbus/keys/admin.key_secret "
       "--server-key /etc/shardbus/keys/node.key --timeout 30s")
CONFIG = "/etc/shardbus/shardbusd.toml"


def blocks(document, language):
    found = re.findall(rf"^```{language}\n(.*?)^```$", (SOURCE / document).read_text(), re.S | re.M)
    assert found
    return found


@pytest.fixture(scope="module", name="root")
def fixture_root(installable, tmp_path_factory):
    folder = tmp_path_factory.mktemp("clean")
    upgrades = debs.build(folder / "upgrades", "CPACK_DEBIAN_PACKAGE_RELEASE=2")
    with clean_root(folder / "root") as root:
        for name, files in (("first", installable), ("second", upgrades)):
            (root / "srv" / name).mkdir()
            for package in files.values():
                shutil.copyfile(package, root / "srv" / name / package.name)
        shutil.copytree(SOURCE / "tests/install/consumer", root / "srv/consumer")
        run_online(root, f"apt-get update && {INSTALL} --download-only /srv/first/*.deb {TOOLS} "
                         "ca-certificates")
        yield root


@pytest.fixture(scope="module", name="machine")
def fixture_machine(root):
    with container("machine", root, "--boot", "--notify-ready=yes", "--private-network",
                   f"--bind={DOWNLOADS}:/var/cache/apt/archives") as machine:
        yield machine


def service(machine, name):
    return machine.run(f"systemctl show --value -p {name} shardbusd").strip()


def wait_for_journal(machine, text):
    machine.run(f"grep -q -m1 -F -- '{text}' <(timeout 60 journalctl -u shardbusd -n all -f 2>&1 &)"
                " >/dev/null")


def test_the_programs_install_and_nothing_starts(machine):
    output = machine.run(f"cd /srv/first && {INSTALL} {RUNTIME}")
    assert "shardbusctl keygen --cluster /etc/shardbus/keys" in output
    assert service(machine, "ActiveState") == "inactive"
    assert service(machine, "UnitFileState") == "disabled"
    folders = "/etc/shardbus /etc/shardbus/keys /var/lib/shardbus /var/log/shardbus"
    assert machine.run(f"stat -c '%a %U %G' {folders}").splitlines() == [
        "750 root shardbus"] * 2 + ["750 shardbus shardbus"] * 2
    assert machine.run("systemd-analyze verify --man=no shardbusd.service") == ""
    machine.run("systemd-analyze security --threshold=20 shardbusd.service")


@pytest.mark.parametrize("session", blocks("README.md", "console"), ids=lambda _: "README")
def test_a_session_runs_as_an_ordinary_user(machine, root, session):
    lines = session.splitlines()
    commands = [f"{line[2:]}\n[ $? = 0 ] || exit 1" for line in lines if line.startswith("$ ")]
    (root / "srv/session").write_text("\n".join(['cd "$(mktemp -d)"', *commands, "wait"]))
    output = machine.run("runuser -u nobody -- bash /srv/session")
    assert output.splitlines() == [line for line in lines if not line.startswith("$ ")]


def test_the_readme_program_builds_against_the_development_package(machine, root):
    machine.run(f"cd /srv/first && {INSTALL} ./{debs.DEVELOPMENT}_*.deb {TOOLS}")
    (root / "srv/main.cpp").write_text("\n".join(blocks("README.md", "cpp")))
    assert machine.run("cd /srv && g++ -std=c++20 main.cpp $(pkg-config --cflags --libs shardbus)\n"
                       "./a.out 2>/dev/null") == "5\n"


def test_a_program_that_was_linked_with_an_earlier_release_runs(machine):
    """Such a program has no run path, so it loads Debian's C++ runtime first."""
    loaded = machine.run("cd /srv && g++ -std=c++20 main.cpp -DMSGPACK_NO_BOOST -o earlier "
                         "-lshardbus -Wl,--allow-shlib-undefined\nldd earlier")
    assert re.search(r"libstdc\+\+\.so\.6 => \S+-linux-gnu/libstdc", loaded), loaded
    assert machine.run("/srv/earlier 2>/dev/null") == "5\n"


def test_cmake_finds_all_three_libraries(machine):
    machine.run("cd /srv/consumer && cmake -G Ninja -B build . && ninja -j1 -C build\n"
                "build/consumer; build/consumer_static; build/consumer_http")


def test_the_readme_python_client_runs(machine, root):
    (client,) = (block for block in blocks("README.md", "python") if "zmq.REQ" in block)
    (root / "srv/client.py").write_text(client)
    assert machine.run("coproc NODE { exec shardbusd 2>/dev/null; }; trap 'kill $!; wait' EXIT\n"
                       "read -r <&$NODE; timeout 60 python3 /srv/client.py") == "3\n"


def test_a_start_without_keys_fails_once_and_says_what_to_run(machine):
    machine.run("systemctl start shardbusd", status=1)
    wait_for_journal(machine, "run as root: shardbusctl keygen --cluster /etc/shardbus/keys")
    assert (service(machine, "SubState"), service(machine, "ExecMainStatus")) == ("failed", "2")


def test_the_documented_commands_start_a_node_that_needs_a_key(machine):
    (commands,) = (block for block in blocks("lib/docs/deploy/deployment.md", "sh")
                   if "systemctl enable" in block)
    assert machine.run(commands).endswith("\n3\n")
    assert "authentication failed" in machine.run("shardbusctl members", status=1)
    status = machine.run(f"cat /proc/{service(machine, 'MainPID')}/status")
    assert re.search(r"Uid:\t[1-9].*CapBnd:\t0+\n.*NoNewPrivs:\t1\nSeccomp:\t2", status, re.S)
    machine.run("runuser -u shardbus -- test -r /etc/shardbus/keys/admin.key_secret", status=1)


def test_the_commented_settings_work_under_the_hardening(machine):
    machine.run(rf"sed -i -E 's/^# (store|builtin_persistence|http_listen) /\1 /' {CONFIG}"
                "\nsystemctl restart shardbusd")
    assert machine.run(f"{CTL} ask counter kept add '{{\"amount\": 7}}'") == "7\n"
    assert machine.run("stat -c '%a %U' /var/lib/shardbus/data.db") == "600 shardbus\n"
    metrics = machine.run(r"""exec 3<>/dev/tcp/127.0.0.1/9400
        printf 'GET /metrics HTTP/1.0\r\nAuthorization: Bearer %s\r\n\r\n' \
          "$(cat /etc/shardbus/keys/http.token)" >&3; cat <&3""")
    assert "shardbus_ready" in metrics


def test_reload_applies_good_rules_and_reports_bad_ones(machine):
    pid, rules = service(machine, "MainPID"), "/etc/shardbus/keys/access.toml"
    key = machine.run("shardbusctl keygen /srv/app").strip()
    app = "shardbusctl --client-key /srv/app.key_secret --server-key /etc/shardbus/keys/node.key"
    machine.run(f"{app} members", status=1)
    machine.run(f"echo '[clients.app]\nmonitor = true\nkeys = [\"{key}\"]' >> {rules}\n"
                "systemctl reload shardbusd")
    wait_for_journal(machine, "daemon.reloaded failed=none")
    machine.run(f"{app} members")
    machine.run(f"echo nonsense >> {rules}; systemctl reload shardbusd", status=1)
    wait_for_journal(machine, "security.reload_failed")
    machine.run(f"{app} members; sed -i '$d' {rules}")
    assert (service(machine, "MainPID"), service(machine, "ActiveState")) == (pid, "active")


def test_the_audit_log_is_rotated(machine):
    machine.run("logrotate --force /etc/logrotate.d/shardbus\n"
                "grep -q reload /var/log/shardbus/audit.log.1\n"
                "timeout 60 sh -c 'until grep -qs reload /var/log/shardbus/audit.log; do :; done'")


def test_a_crashed_node_is_restarted(machine):
    machine.run("systemctl kill --signal=KILL shardbusd")
    wait_for_journal(machine, "restart counter is at 1")
    assert machine.run(f"systemctl start shardbusd; {CTL} ask counter kept get") == "7\n"


def test_an_upgrade_restarts_the_node_and_keeps_configuration_and_data(machine):
    pid, config = service(machine, "MainPID"), machine.run(f"cat {CONFIG}")
    assert "keygen" not in machine.run(f"{INSTALL} /srv/second/*.deb")
    assert machine.run("dpkg-query -W -f '${Version}' shardbus").endswith("-2")
    assert service(machine, "MainPID") not in (pid, "0")
    assert service(machine, "UnitFileState") == "enabled"
    assert machine.run(f"cat {CONFIG}") == config
    assert machine.run(f"{CTL} ask counter kept get") == "7\n"


def test_remove_and_purge_keep_keys_and_data(machine, root):
    pid = service(machine, "MainPID")
    machine.run(f"apt-get remove -y shardbus; test ! -e /proc/{pid}; cp {CONFIG} /srv/config")
    output = machine.run(f"apt-get purge -y shardbus {debs.LIBRARY}")
    for folder in ("/etc/shardbus/keys", "/var/lib/shardbus", "/var/log/shardbus"):
        assert f"keeping {folder}" in output
    assert not (root / CONFIG[1:]).exists()
    assert list(root.glob("etc/systemd/**/shardbus*")) == []
    machine.run(f"cd /srv/second && {INSTALL} {RUNTIME}; cp /srv/config {CONFIG}\n"
                "systemctl start shardbusd")
    assert machine.run(f"{CTL} ask counter kept get") == "7\n"
