"""The contents and dependencies of the Debian packages, without installing them."""

import re
import tomllib

import pytest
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
    debian_runtime,
    field,
    run,
)

LIBDIR = "/usr/lib/" + run("c++", "-print-multiarch").strip()
RUNTIME = f"{LIBDIR}/shardbus{SOVERSION}"
BINARIES = ["/usr/bin/shardbusd", "/usr/bin/shardbusctl", f"{LIBDIR}/libshardbus.so",
            f"{LIBDIR}/libshardbus-http.so", f"{LIBDIR}/libshardbus.so.6.0.0"]
UNIT = "usr/lib/systemd/system/shardbusd.service"
CONFIG = "etc/shardbus/shardbusd.toml"


def test_each_file_is_in_its_package(packages):
    headers = {f"/usr/{path.relative_to(SOURCE)}" for path in (SOURCE / "include").rglob("*.hpp")}
    expected = {
        LIBRARY: {f"{LIBDIR}/libshardbus.so.{SOVERSION}", f"{RUNTIME}/libstdc++.so.6",
                  f"{RUNTIME}/libgcc_s.so.1",
                  f"/usr/share/doc/{LIBRARY}/third-party/gcc-runtime.txt"},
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
    (LIBRARY, [], {"libc6", "libzmq5", "libpq5", "libsqlite3-0"}),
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
    assert not any(entry.startswith(("libstdc++", "libgcc")) for entry in depends)


@pytest.mark.parametrize("path", [*BINARIES, f"{RUNTIME}/libstdc++.so.6",
                                  f"{RUNTIME}/libgcc_s.so.1"])
def test_binaries_are_stripped_and_search_only_the_private_folder(unpacked, path):
    headers = run("readelf", "--section-headers", "--dynamic", f"{unpacked}{path}")
    assert ".dynsym" in headers
    assert ".symtab" not in headers
    assert re.findall(r"\((RUNPATH|RPATH)\).*\[(.*)\]", headers) == [("RUNPATH", RUNTIME)]


def as_installed(unpacked, **more):
    """The environment in which the loader finds what it would after an installation."""
    return environment(LD_LIBRARY_PATH=f"{unpacked}{LIBDIR}:{unpacked}{RUNTIME}", **more)


@pytest.mark.parametrize("path", BINARIES[:4])
def test_the_only_cpp_runtime_is_the_packaged_one(unpacked, path):
    listed = run("ldd", "-r", f"{unpacked}{path}", env=as_installed(unpacked))
    assert not re.search("undefined|not found", listed), listed
    folders = re.findall(r"=> (\S+)/lib(?:stdc\+\+|gcc_s)", listed)
    assert folders == [f"{unpacked}{RUNTIME}"] * 2


def test_the_libraries_work_where_debians_runtime_was_loaded_first(unpacked, tmp_path):
    """That is so in a program which was linked with an earlier release."""
    variables = as_installed(unpacked, LD_PRELOAD=" ".join(map(str, debian_runtime())))
    for path in BINARIES:
        listed = run("ldd", "-r", f"{unpacked}{path}", env=variables)
        assert not re.search("undefined|not found", listed), listed
    program = tmp_path / "shardbusd"
    program.write_text(
        "#!/bin/sh\n" + "".join(f"export {name}='{variables[name]}'\n"
                                for name in ("LD_LIBRARY_PATH", "LD_PRELOAD"))
        + f'exec {unpacked}/usr/bin/shardbusd "$@"\n')
    program.chmod(0o755)
    with Daemon("--store", f"sqlite:{tmp_path}/a.db", "--builtin-persistence", "state",
                program=program) as node:
        assert run(unpacked / "usr/bin/shardbusctl", "--node", node.ready().address, "--timeout",
                   "60s", "ask", "counter", "a", "add", '{"amount": 5}', env=variables) == "5\n"
        node.process.terminate()
        assert node.process.wait(60) == 0


@pytest.mark.parametrize("program", ["shardbusd", "shardbusctl"])
def test_the_packaged_programs_run_with_the_packaged_libraries(packages, unpacked, program):
    version = field(packages[PROGRAMS], "Version").partition("-")[0]
    assert run(unpacked / "usr/bin" / program, "--version",
               env=as_installed(unpacked)) == f"{program} {version}\n"


def test_build_system_files_name_the_packaged_paths(unpacked):
    variables = environment(PKG_CONFIG_PATH=f"{unpacked}{LIBDIR}/pkgconfig")
    for name, path in (("libdir", LIBDIR), ("includedir", "/usr/include")):
        assert run("pkg-config", f"--variable={name}", "shardbus", env=variables) == f"{path}\n"
    exports = "".join(path.read_text() for path in unpacked.glob("usr/lib/*/cmake/shardbus/*"))
    locations = re.findall(r'(?:IMPORTED_LOCATION_\w+|INCLUDE_DIRECTORIES) "(/.*)"', exports)
    assert len(locations) >= 5 and "${_IMPORT_PREFIX}/" not in exports
    assert [path for path in locations if not (unpacked / path[1:]).exists()] == []
    (option,) = re.findall(r"-Wl,\S+", run("pkg-config", "--libs", "shardbus", env=variables))
    assert f"-rpath,{RUNTIME}," in option and f",{RUNTIME}/libstdc++.so.6," in option
    assert exports.count(option) == 2  # the shared and the static library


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
