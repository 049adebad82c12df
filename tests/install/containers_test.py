"""Runs the Containerfile's steps and the StatefulSet's pods with systemd-nspawn.

No container engine and no Kubernetes take part. Each pod has its own network namespace, and
/etc/hosts stands in for the DNS records of the headless Service.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import urllib.request

import pypi
import pytest
import yaml
from daemons import SOURCE, ctl, environment, read_line
from debian_root import clean_root, container, needs_root, run_online
from debs import PACKAGING, run

sys.path.insert(0, str(SOURCE / "tests/chaos"))

from network import Network  # noqa: E402

MANIFEST = PACKAGING / "kubernetes.yaml"
HEADLESS, _, _, STATEFUL_SET = yaml.safe_load_all(MANIFEST.read_text())
POD = STATEFUL_SET["spec"]["template"]["spec"]
(NODE,) = POD["containers"]
STEP_LINES = re.findall(r"^([A-Z]+) (.*)",
                        (PACKAGING / "Containerfile").read_text().replace("\\\n", ""), re.M)
STEPS = dict(STEP_LINES)


def test_the_manifest_matches_the_kubernetes_schemas():
    variables = environment(PYTHONPATH=pypi.install("kubernetes-validate==1.37.0"))
    output = run(sys.executable, "-m", "kubernetes_validate", "--strict", MANIFEST, env=variables)
    assert output.count("passed for resource") == 4, output
    assert HEADLESS["spec"]["publishNotReadyAddresses"]
    assert STATEFUL_SET["spec"]["serviceName"] == HEADLESS["metadata"]["name"]


@pytest.fixture(scope="module", name="image")
def fixture_image(installable, tmp_path_factory):
    assert [name for name, _ in STEP_LINES] == "FROM COPY RUN USER EXPOSE ENTRYPOINT".split()
    with clean_root(tmp_path_factory.mktemp("image") / "root") as root:
        # nspawn hides /tmp behind a folder of its own.
        destination = root / STEPS["COPY"].split()[1].replace("/tmp/", "srv/")
        destination.mkdir()
        for package in installable.values():
            shutil.copyfile(package, destination / package.name)
        run_online(root, f"cp -r /srv/* /tmp && {STEPS['RUN']}")
        yield root


@pytest.fixture(scope="module", name="network")
def fixture_network(image):
    """Comes after the image, because it takes this process off the machine's network."""
    with Network() as network:
        addresses = [network.add(number) for number in (1, 2, 3)]
        name = f"{HEADLESS['metadata']['name']}.default.svc"
        (image / "etc/hosts").write_text("".join(f"{address} {name}\n" for address in addresses))
        yield network


@pytest.fixture(name="keys")
def fixture_keys(tmp_path):
    """The folder of keygen. Its `secret` has the files and modes of the mounted Secret."""
    assert ctl("keygen", "--cluster", tmp_path).returncode == 0
    (tmp_path / "secret").mkdir()
    for name in ("node.key_secret", "access.toml", "http.token"):
        copy = shutil.copy(tmp_path / name, tmp_path / "secret")
        os.chown(copy, 0, POD["securityContext"]["fsGroup"])
        os.chmod(copy, POD["volumes"][0]["secret"]["defaultMode"])
    return tmp_path


def start(image, network, keys, ordinal, *command):
    user, group = STEPS["USER"].split(":")
    assert int(user) == POD["securityContext"]["runAsUser"]
    return container(
        f"pod{ordinal}", image, "--read-only", "--resolv-conf=off",
        f"--bind-ro={keys}/secret:{NODE['volumeMounts'][0]['mountPath']}", "--",
        "setpriv", f"--reuid={user}", f"--regid={group}", "--clear-groups", "--no-new-privs",
        "--bounding-set=-all", "env", "-u", "NOTIFY_SOCKET", *command,
        preexec_fn=network.entering(ordinal + 1), stdout=subprocess.PIPE, text=True)


def start_pod(image, network, keys, ordinal):
    fields = {"metadata.name": f"shardbus-{ordinal}", "metadata.namespace": "default",
              "status.podIP": f"10.77.0.{ordinal + 1}"}
    variables = []
    for variable in NODE["env"]:
        source = variable.get("valueFrom", {})
        if not source.get("secretKeyRef", {}).get("optional"):
            value = fields[source["fieldRef"]["fieldPath"]] if source else variable["value"]
            variables.append(f"{variable['name']}={value}")
    return start(image, network, keys, ordinal, *variables, *NODE["command"])


def call(keys, ordinal, *arguments):
    done = ctl("--client-key", keys / "admin.key_secret", "--server-key", keys / "node.key",
               "--timeout", "20s", *arguments, node=f"tcp://10.77.0.{ordinal + 1}:7400")
    assert done.returncode == 0, done.stderr
    return done.stdout


def wait_until_ready(node):
    assert read_line(node.process.stdout, "shardbusd", 60).startswith("ready ")


def stop(node):
    os.kill(node.pid, signal.SIGTERM)
    assert node.process.wait(POD["terminationGracePeriodSeconds"]) == 0


@needs_root
def test_the_entrypoint_serves_and_stops_as_process_1(image, network, keys):
    with start(image, network, keys, 0, *json.loads(STEPS["ENTRYPOINT"]),
               "--listen", "0.0.0.0:7400", "--advertise", "10.77.0.1") as node:
        wait_until_ready(node)
        assert call(keys, 0, "ask", "counter", "a", "get") == "0\n"
        stop(node)


@needs_root
def test_three_pods_form_one_cluster_and_keep_state_in_a_rolling_restart(image, network, keys):
    ports = {port["name"]: port["containerPort"] for port in NODE["ports"]}
    probes = [NODE[f"{kind}Probe"]["httpGet"] for kind in ("startup", "readiness", "liveness")]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with contextlib.ExitStack() as stack:
        lifetimes = [stack.enter_context(contextlib.ExitStack()) for _ in range(3)]
        pods = {ordinal: lifetimes[ordinal].enter_context(start_pod(image, network, keys, ordinal))
                for ordinal in (2, 1, 0)}
        for pod in pods.values():
            wait_until_ready(pod)
        call(keys, 0, "wait", "--members", "3")
        for number in range(12):
            call(keys, number % 3, "ask", "counter", f"c{number}", "add", '{"amount": 5}')
        for ordinal, pod in pods.items():
            stop(pod)
            lifetimes[ordinal].close()
            wait_until_ready(
                lifetimes[ordinal].enter_context(start_pod(image, network, keys, ordinal)))
            call(keys, ordinal, "wait", "--members", "3")
            for probe in probes:
                url = f"http://10.77.0.{ordinal + 1}:{ports[probe['port']]}{probe['path']}"
                with opener.open(url, timeout=30) as response:
                    assert response.status == 200
        assert [call(keys, 0, "ask", "counter", f"c{number}", "get")
                for number in range(12)] == ["5\n"] * 12
