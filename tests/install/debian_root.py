"""A clean Debian 12 root, run in containers by systemd-nspawn. All of it needs root."""

import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import socket
import subprocess

import pytest
from debs import run
from pypi import CACHE

RELEASE = "bookworm"
BASE = CACHE / "debian-12-root"
DOWNLOADS = CACHE / "debian-12-downloads"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"}
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="debootstrap and containers need root")


def apt_sources():
    """Returns this machine's Debian 12 sources, as the address of each suite."""
    listed = run("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)", "Origin: Debian")
    sources = dict(line.split() for line in listed.splitlines() if line.startswith(RELEASE))
    assert RELEASE in sources, "this test needs Debian 12 as apt source; run apt-get update"
    return sources


def bootstrap():
    unfinished = BASE.with_suffix(".new")
    shutil.rmtree(unfinished, ignore_errors=True)
    run("debootstrap", "--variant=minbase", "--include=systemd,dbus", RELEASE, unfinished,
        apt_sources()[RELEASE])
    unfinished.rename(BASE)


def copy_apt_settings(root):
    (root / "etc/apt/sources.list").write_text(
        "".join(f"deb {address} {suite} main\n" for suite, address in apt_sources().items()))
    settings = run("apt-config", "dump", "Acquire").splitlines(keepends=True)
    (root / "etc/apt/apt.conf.d/host").write_text(
        "".join(line for line in settings if "IndexTargets" not in line))
    shutil.copy("/etc/hosts", root / "etc/hosts")


@contextlib.contextmanager
def clean_root(root):
    """Copies the cached root to `root`, with this machine's apt settings."""
    (DOWNLOADS / "partial").mkdir(parents=True, exist_ok=True)
    with open(BASE.with_suffix(".lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # other checkouts share the cache
        if not BASE.exists():
            bootstrap()
        try:
            run("cp", "-a", BASE, root)
            copy_apt_settings(root)
            (root / "etc/dpkg/dpkg.cfg.d/fast").write_text("force-unsafe-io\n")
            yield root
        finally:
            shutil.rmtree(root, ignore_errors=True)


def nspawn(name, root, *arguments):
    return ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--link-journal=no",
            "--console=pipe", "--timezone=off", f"--machine=shardbus-{os.getpid()}-{name}",
            f"--directory={root}", *arguments]


@contextlib.contextmanager
def control_group(name):
    """Gives a command prefix that starts a container in a new control group, and removes that.

    Otherwise nspawn would create its groups in that of the test.
    """
    mounts = re.findall(r"^\S+ (\S+) (?:cgroup2 |cgroup \S*name=systemd)",
                        pathlib.Path("/proc/mounts").read_text(), re.M)
    groups = [pathlib.Path(mount, f"shardbus-test-{os.getpid()}-{name}") for mount in mounts]
    for group in groups:
        group.mkdir()
    try:
        joins = "".join(f"echo $$ > {group}/cgroup.procs && " for group in groups)
        yield ["sh", "-c", joins + 'exec "$@"', "sh"]
    finally:
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


def run_online(root, script):
    """Runs a script in the root, with this machine's network and no init system."""
    with control_group("online") as prefix:
        return run(*prefix, *nspawn("online", root, f"--bind={DOWNLOADS}:/var/cache/apt/archives",
                                    "--resolv-conf=copy-host", "--as-pid2",
                                    "--setenv=DEBIAN_FRONTEND=noninteractive", "sh", "-c", script))


class Container:
    """A running container. It has started, or with `--notify-ready=yes` booted."""

    def __init__(self, process, pid):
        self.process = process
        self.pid = pid  # of its process 1

    def run(self, script, status=0):
        return run("nsenter", f"--target={self.pid}", "--all", "bash", "-ec", script,
                   status=status, env=ENVIRONMENT, timeout=600)


@contextlib.contextmanager
def container(name, root, *arguments, **popen):
    """Starts a container, and kills what is left of it at the end."""
    with control_group(name) as prefix, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        path = root.with_name(f"{name}.notify")
        path.unlink(missing_ok=True)
        notify.bind(str(path))
        notify.settimeout(120)
        command = [*prefix, *nspawn(name, root, "--kill-signal=SIGKILL", *arguments)]
        with subprocess.Popen(command, env={**ENVIRONMENT, "NOTIFY_SOCKET": str(path)},
                              stdin=subprocess.DEVNULL, **popen) as process:
            try:
                news = ""
                while "READY=1" not in news or "LEADER_PID" not in news:
                    news += notify.recv(4096).decode() + "\n"
                yield Container(process, int(re.search(r"LEADER_PID=(\d+)", news)[1]))
            finally:
                process.terminate()
