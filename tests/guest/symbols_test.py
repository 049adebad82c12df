"""What the shared libraries export, and what they ask of the dynamic linker."""

import os
import re
import subprocess
from pathlib import Path

from daemons import SOURCE

LIBRARY = Path(os.environ["SHARDBUS_LIB_DIR"]) / "libshardbus.so"


def output(*command):
    return subprocess.check_output(command, text=True)


def exports(library):
    return re.findall(r"^\w+ [^A] (.*)", output("nm", "-DC", "--defined-only", library), re.M)


def test_only_our_own_symbols_are_exported_and_each_has_a_version():
    own = re.compile(r"([\w -]+ (for|to) )?shardbus(::|_).*@@SHARDBUS_[\d.]+")
    assert [name for name in exports(LIBRARY) if not own.fullmatch(name)] == []


def test_each_c_function_is_exported_and_new_ones_have_a_new_version():
    header = (SOURCE / "include/shardbus/c/shardbus.h").read_text()
    versions = dict(name.split("@@") for name in exports(LIBRARY) if name.startswith("shardbus_"))
    assert versions.keys() == set(re.findall(r"(shardbus_\w+)\(", header))
    oldest = {name.split("@@")[0] for name in exports(f"{LIBRARY}.6")}
    assert {name for name, version in versions.items() if version == "SHARDBUS_0.3"} == (
        oldest | {"shardbus_node_ensure_hosted"})


def test_no_database_library_is_linked():
    assert not re.findall(r" (PQ\w+|sqlite3_\w+)", output("nm", "-Du", LIBRARY)), (
        "add these functions to lib/loader")


def test_thread_local_variables_leave_room_for_other_plugins():
    size = re.search(r"^ +TLS( +\w+){5}", output("readelf", "-lW", LIBRARY), re.M)[1]
    assert int(size, 16) <= 384
