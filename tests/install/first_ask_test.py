"""From a git URL to the first durable ask, by the commands of installing.md and of each README."""

import os
import pathlib
import re
import shlex
import shutil
import ssl
import sys
import time

import pytest
from daemons import SOURCE, environment
from debian_root import clean_root, needs_root, run_online
from debs import BUILD, run
from ports import free_address
from pypi import CACHE
from shardbus.broker import Broker

MANUAL = "lib/docs/start/installing.md"
MAVEN_OPTS = f"{os.environ.get('MAVEN_OPTS', '')} -Dmaven.repo.local={CACHE}/maven-from-git"
# The shell's child must be the broker itself, and its exit codes must arrive.
LAUNCHER_CHECK = """
shardbusd --typo || echo "usage $?"
coproc { exec shardbusd --listen tcp://127.0.0.1:0 --log-level error; }
read -r ready <&$COPROC; [[ $ready == *pid=$! ]]; kill $!; wait $!; echo "stopped $?"
shardbusctl --version
"""


def block(document, text):
    """Returns the first fenced block that has the text."""
    blocks = re.findall(r"^```\w+\n(.*?)^```$", (SOURCE / document).read_text(), re.S | re.M)
    return next(one for one in blocks if text in one)


def shell(script, folder, **variables):
    return run("bash", "-ec", script, cwd=folder, env=environment(**variables), timeout=1800)


@pytest.fixture(scope="module")
def built(url, tmp_path_factory):
    """The packages of a clone, with the broker of this test run."""
    script = block(MANUAL, "git clone").replace("bin/package", 'bin/package --build "$BUILD"')
    output = shell(script + 'echo "$PACKAGES"', tmp_path_factory.mktemp("clone"), SHARDBUS_URL=url,
                   BUILD=str(BUILD))
    return pathlib.Path(output.splitlines()[-1])


@pytest.fixture
def root(built, tmp_path):
    with clean_root(tmp_path / "root") as folder:
        shutil.copytree(built, folder / "srv/packages")
        (folder / "srv/my app").mkdir()
        shutil.copy(ssl.get_default_verify_paths().cafile, folder / "srv/trusted.pem")
        yield folder


def in_project(root, script):
    """pip and npm get this machine's registries and certificates, but none of its caches."""
    variables = {name: value for name, value in os.environ.items() if name.upper() in (
        "PIP_INDEX_URL", "NPM_CONFIG_REGISTRY", "HTTPS_PROXY", "NO_PROXY")}
    variables.update(PACKAGES="/srv/packages", PIP_CERT="/srv/trusted.pem",
                     NODE_EXTRA_CA_CERTS="/srv/trusted.pem")
    return run_online(root, shlex.join(
        ["env", "-C", "/srv/my app", *map("=".join, variables.items()), "bash", "-ec", script]))


def check_first_ask(root, commands, programs, finish=""):
    assert len(commands.splitlines()) <= 3
    assert not [*root.glob("usr/bin/*cc"), *root.glob("usr/lib/*/libzmq*")]
    began = time.monotonic()
    assert "5" in in_project(root, commands + finish).splitlines()
    print(f"first durable ask with {programs}: {time.monotonic() - began:.1f} s")
    assert "10" in in_project(root, commands + finish).splitlines()
    output = in_project(root, f'PATH="$PWD/{programs}:$PATH"{LAUNCHER_CHECK}')
    assert "usage 2\nstopped 0\nshardbusctl " in output


@needs_root
def test_a_clean_debian_with_only_python(root):
    # Debian 12 has only Python 3.11, so the root gets this machine's. One that was compiled here
    # uses these libraries of Debian's.
    run_online(root, "apt-get update && apt-get install -y --no-install-recommends libssl3 libffi8 "
                     "libsqlite3-0 libexpat1")
    prefix = pathlib.Path(sys.base_prefix).resolve()
    shutil.copytree(prefix, root / prefix.relative_to("/"), symlinks=True, dirs_exist_ok=True)
    if prefix != pathlib.Path("/usr/local"):
        (root / "usr/local/bin/python3").symlink_to(prefix / "bin/python3")
    run_online(root, "ldconfig")
    (root / "srv/my app/first.py").write_text(block(MANUAL, "import Broker"))
    check_first_ask(root, block(MANUAL, "-m venv"), ".venv/bin")
    shutil.copytree(SOURCE / "examples/tickets", root / "srv/my app/tickets")
    assert "cart, order, show" in in_project(root, """
        coproc { exec .venv/bin/python -m shardbus dev tickets/worker.py --port 0 \
                 --gateway-port 0 --console-port 0; }
        grep -m1 Serving <&$COPROC; kill $!; wait $!""")


@needs_root
def test_a_clean_debian_with_only_node_js(root):
    # Debian 12 has only Node.js 18, so the root gets this machine's.
    run_online(root, "apt-get update && apt-get install -y --no-install-recommends libatomic1")
    node = run("node", "-p", "process.execPath").strip()
    shutil.copy(node, root / "usr/bin")
    for library in re.findall(r"=> (\S+/bin/\.\./lib/\S+)", run("ldd", node)):  # conda-forge's
        shutil.copy(library, root / "usr/lib")
    shutil.copytree(pathlib.Path(shutil.which("npm")).resolve().parents[1], root / "usr/lib/npm")
    (root / "usr/bin/npm").symlink_to("../lib/npm/bin/npm-cli.js")
    address = free_address()
    (root / "srv/my app/first.mjs").write_text(
        block(MANUAL, "Client.connect").replace("tcp://127.0.0.1:7400", address))
    commands = block(MANUAL, "npm install").replace(" &\n", f" --listen {address} &\n")
    check_first_ask(root, commands, "node_modules/.bin", finish="kill -9 %%")
    assert "shardbusd " in in_project(root, """
        "$(node --input-type=module -e 'import { programPath } from "shardbus-server";
                                        console.log(programPath("shardbusd"))')" --version""")


def test_the_archive_unpacks(built, tmp_path):
    assert shell(block(MANUAL, "tar -xf"), tmp_path, PACKAGES=str(built)).startswith("shardbusd ")


def test_python_installs_from_git(url, tmp_path):
    run(sys.executable, "-m", "venv", tmp_path)
    script = f". bin/activate\n{block(MANUAL, 'git+')}python -I -m shardbus dev --help"
    assert "--static" in shell(script, tmp_path, SHARDBUS_URL=url)


@pytest.mark.parametrize("language, files, last_step, printed", [
    ("go", {"main.go": "package main"}, "go run", "5 true"),
    ("java", {"pom.xml": "<project>", "src/main/java/Wallet.java": "class Wallet"}, "java -cp",
     "Balance[total=5]"),
    ("typescript", {"main.mts": "Worker.start"}, "node main.mjs", "5\ninvalid_argument"),
], ids=["go", "java", "typescript"])
def test_a_readme_works_from_git(url, tmp_path, language, files, last_step, printed):
    readme, project = f"bindings/{language}/README.md", tmp_path / "wallet"
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(block(readme, text))
    with Broker(["--store", f"sqlite:{tmp_path}/wallets.db"]) as broker:
        script = block(readme, "git clone") + block(readme, last_step)
        script = script.replace("127.0.0.1:7400", broker.address.removeprefix("tcp://"))
        assert printed in shell(script, project, SHARDBUS_URL=url, MAVEN_OPTS=MAVEN_OPTS)


def test_a_copy_of_the_java_package_installs(tmp_path):
    shutil.copytree(SOURCE / "bindings/java", tmp_path / "java")
    assert "BUILD SUCCESS" in shell("mvn -B install", tmp_path / "java", MAVEN_OPTS=MAVEN_OPTS)
