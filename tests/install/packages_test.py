"""The contents and dependencies of the Debian packages, without installing them."""

import re

import pytest
import tomllib
import yaml
from daemons import SOURCE, Daemon, ctl, environment, run_daemon
from debs import (
    BUILD,
    DEVELOPMENT,
    HTTP,
    LIBRARY,
    PACKAGING,
    PROGRAMS,
    SOVERSION,
    contents,
    field,
    run,
)

LIBDIR = "/usr/lib/" + run("c++", "-print-multiarch").strip()
UNIT = "usr/lib/systemd/system/shardbusd.service"
CONFIG = "etc/shardbus/shardbusd.toml"


def test_each_file_is_in_its_package(packages):
    headers = {f"/usr/{path.relative_to(SOURCE)}" for path in (SOURCE / "include").rglob("*.hpp")}
    expected = {
        LIBRARY: {f"{LIBDIR}/libshardbus.so.{SOVERSION}"},
        HTTP: {f"{LIBDIR}/libshardbus-http.so.{SOVERSION}"},
        DEVELOPMENT: headers | {f"{LIBDIR}/{name}" for name in (
            "libshardbus.so", "libshardbus-http.so", "libshardbus.a", "pkgconfig/shardbus.pc",
            "cmake/shardbus/shardbusConfig.cmake")},
        PROGRAMS: {"/usr/bin/shardbusd", "/usr/bin/shardbusctl", f"/{UNIT}", f"/{CONFIG}",
                   "/usr/lib/systemd/system/shardbus-backup.service",
                   "/usr/lib/systemd/system/shardbus-backup.timer"},
    }
    assert packages.keys() == expected.keys()
    seen = set()
    for name, package in packages.items():
        files = {path for path in contents(package) if not path.endswith("/")}
        assert files >= expected[name] | {f"/usr/share/doc/{name}/copyright"}
        assert not files & seen
        seen |= files


def test_modes_and_owners(packages):
    for package in packages.values():
        for path, listed in contents(package).items():
            executable = path.startswith(("/usr/bin/", "/usr/libexec/"))
            modes = ["drwxr-xr-x", "lrwxrwxrwx", "-rwxr-xr-x" if executable else "-rw-r--r--"]
            assert listed in [f"{mode} root/root" for mode in modes], path


@pytest.mark.parametrize("name, own, others", [
    (LIBRARY, [], {"libc6", "libstdc++6", "libzmq5", "libpq5", "libsqlite3-0"}),
    (HTTP, [LIBRARY], {"libc6"}),
    (DEVELOPMENT, [LIBRARY, HTTP], {"libmsgpack-cxx-dev", "libzmq3-dev", "libpq-dev"}),
    (PROGRAMS, [LIBRARY, HTTP], {"libc6", "adduser"})])
@pytest.mark.parametrize("kind", ["packages", pytest.param("installable", marks=pytest.mark.full)])
def test_dependencies(request, kind, name, own, others):
    packages = request.getfixturevalue(kind)
    depends = field(packages[name], "Depends").split(", ")
    version = field(packages[name], "Version")
    assert {entry for entry in depends if "shardbus" in entry and "(= " in entry} == {
        f"{package} (= {version})" for package in own}
    if kind == "packages":  # they name only what is not found by looking at the binaries
        others = {other for other in others if other == "adduser" or other.endswith("-dev")}
    assert {entry.partition(" ")[0] for entry in depends} >= others
    assert name == DEVELOPMENT or not any("-dev" in entry for entry in depends)


@pytest.mark.parametrize("path", ["/usr/bin/shardbusd", "/usr/bin/shardbusctl",
                                  f"{LIBDIR}/libshardbus.so", f"{LIBDIR}/libshardbus-http.so"])
def test_binaries_are_stripped_and_have_no_run_path(unpacked, path):
    headers = run("readelf", "--section-headers", "--dynamic", f"{unpacked}{path}")
    assert ".dynsym" in headers
    assert not re.search(r"\.symtab|RUNPATH|RPATH", headers)


@pytest.mark.parametrize("program", ["shardbusd", "shardbusctl"])
def test_the_packaged_programs_run_with_the_packaged_libraries(packages, unpacked, program):
    version = field(packages[PROGRAMS], "Version").partition("-")[0]
    assert run(unpacked / "usr/bin" / program, "--version",
               env=environment(LD_LIBRARY_PATH=f"{unpacked}{LIBDIR}")) == f"{program} {version}\n"


def test_build_system_files_name_the_packaged_paths(unpacked):
    variables = environment(PKG_CONFIG_PATH=f"{unpacked}{LIBDIR}/pkgconfig")
    for name, path in (("libdir", LIBDIR), ("includedir", "/usr/include")):
        assert run("pkg-config", f"--variable={name}", "shardbus", env=variables) == f"{path}\n"
    exports = "".join(path.read_text() for path in unpacked.glob("usr/lib/*/cmake/shardbus/*"))
    locations = re.findall(r'(?:IMPORTED_LOCATION_\w+|INCLUDE_DIRECTORIES) "(/.*)"', exports)
    assert len(locations) >= 5 and "${_IMPORT_PREFIX}/" not in exports
    assert [path for path in locations if not (unpacked / path[1:]).exists()] == []


def test_files_in_etc_are_conffiles(packages):
    listed = run("dpkg-deb", "--info", packages[PROGRAMS], "conffiles").split()
    assert sorted(listed) == sorted(path for path in contents(packages[PROGRAMS])
                                    if path.startswith("/etc/") and not path.endswith("/"))


def test_the_configuration_needs_the_keys_that_it_says_to_create(unpacked, tmp_path):
    text = (unpacked / CONFIG).read_text()
    config = tmp_path / "shardbusd.toml"
    config.write_text(re.sub("/etc/shardbus|/var/log/shardbus", str(tmp_path), text))
    assert run_daemon("--config", config, "--check-config").returncode == 2
    keyless = run_daemon("--config", config, "--node-key", "", "--check-config")
    assert keyless.returncode == 2 and "require_auth" in keyless.stderr
    assert ctl(*re.search(r"# +shardbusctl (.*)", config.read_text())[1].split()).returncode == 0
    with Daemon("--config", config) as node:
        asked = ctl("--client-key", tmp_path / "keys/admin.key_secret", "--server-key",
                    tmp_path / "keys/node.key", "ask", "counter", "a", "get",
                    node=node.ready().address)
        assert asked.stdout == "0\n", asked.stderr


def test_supervisors_wait_longer_than_leave_timeout(unpacked):
    leave = int(tomllib.loads((unpacked / CONFIG).read_text())["leave_timeout"].removesuffix("s"))
    assert int(re.search(r"^TimeoutStopSec=(\d+)$", (unpacked / UNIT).read_text(), re.M)[1]) > leave
    *_, stateful_set = yaml.safe_load_all((PACKAGING / "kubernetes.yaml").read_text())
    assert stateful_set["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] > leave


def test_an_ordinary_installation_has_no_files_of_the_service(tmp_path):
    run("cmake", "--install", BUILD, "--prefix", "/opt/x", "--component", "programs",
        env=environment(DESTDIR=str(tmp_path)))
    files = {str(path.relative_to(tmp_path)) for path in tmp_path.rglob("*") if path.is_file()}
    assert files == {"opt/x/bin/shardbusd", "opt/x/bin/shardbusctl"}


def test_shell_scripts_pass_shellcheck():
    scripts = [path for path in PACKAGING.rglob("*")
               if path.is_file() and path.suffix != ".py" and path.read_bytes().startswith(b"#!")]
    assert len(scripts) >= 5
    run("shellcheck", PACKAGING.with_name("package"), *scripts)
