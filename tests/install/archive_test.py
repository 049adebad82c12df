"""The archive of bin/package, whose content is also that of the wheel and the npm package."""

import re
import urllib.request

import pytest
from daemons import SOURCE, environment
from debs import BUILD, run
from postgres import Postgres
from shardbus.broker import Broker


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    out = tmp_path_factory.mktemp("archive") / "a folder"
    run(SOURCE / "bin/package", "--build", BUILD, "--only", "archive", "--out", out,
        env=environment(GZIP="-1"))
    (archive,) = out.iterdir()
    run("tar", "-xf", archive, "-C", out, "--strip-components", "1")
    return out


def test_only_glibc_comes_from_the_system(moved):
    loaded = re.findall(r"(\S+)\.so\S* => (.*)", run("ldd", *moved.glob("bin/*")))
    outside = {name for name, path in loaded if not path.startswith(str(moved))}
    assert {"libc"} <= outside <= {"libc", "libm", "libdl", "libpthread", "libresolv"}
    assert {"libstdc++", "libgcc_s"} <= {name for name, _ in loaded}


def test_the_bundled_libraries_have_every_symbol(moved):
    assert not re.findall(r".*(?:undefined|not found).*", run("ldd", "-r", *moved.glob("bin/*")))


def test_every_library_has_its_licence_and_the_glibc_is_stated(moved):
    index = (moved / "licenses/INDEX.txt").read_text()
    licences = dict(re.findall(r"^lib/(\S+)\t(\S+)\t\S+=\S+$", index, re.M))
    assert set(licences) == {path.name for path in moved.glob("lib/*")
                             if "shardbus" not in path.name}
    assert all((moved / "licenses" / name).read_bytes() for name in licences.values())
    assert "RUNTIME LIBRARY EXCEPTION" in (moved / "licenses/gcc-runtime.txt").read_text()
    assert (moved / "licenses/common-licenses/GPL-3").exists()
    stated = re.search(r"glibc 2\.\d+ or later", (moved / "README.md").read_text())[0]
    if "bookworm" in index:
        assert stated in (SOURCE / "lib/docs/start/installing.md").read_text()


def ask_with_curve_and_http(moved, store, keys):
    run(moved / "bin/shardbusctl", "keygen", "--cluster", keys)
    with Broker(["--store", store, "--builtin-persistence", "state", "--node-key",
                 f"{keys}/node.key_secret", "--http-listen", "127.0.0.1:0",
                 "--http-token-file", f"{keys}/http.token"]) as broker:
        http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        assert http.open(f"{broker.http}/healthz").status == 200
        return run(moved / "bin/shardbusctl", "--node", broker.address, "--timeout", "60s",
                   "--client-key", f"{keys}/node.key_secret", "--server-key", f"{keys}/node.key",
                   "ask", "counter", "a", "add", '{"amount": 5}')


def test_it_runs_on_sqlite(moved, tmp_path, monkeypatch):
    monkeypatch.setenv("SHARDBUS_BIN_DIR", str(moved / "bin"))
    assert ask_with_curve_and_http(moved, f"sqlite:{tmp_path}/a.db", tmp_path / "keys") == "5\n"


@pytest.mark.full
def test_it_runs_on_postgresql(moved, tmp_path, monkeypatch):
    monkeypatch.setenv("SHARDBUS_BIN_DIR", str(moved / "bin"))
    with Postgres() as server:
        assert ask_with_curve_and_http(moved, server.url, tmp_path / "keys") == "5\n"


def test_wrong_arguments_are_named(tmp_path):
    package = (SOURCE / "bin/package", "--only", "archive", "--out", tmp_path)
    assert "leave out --build" in run(*package, "--build", tmp_path, status=1)
    assert "--build needs a value" in run(*package, "--build", status=2)
    assert list(tmp_path.iterdir()) == []
