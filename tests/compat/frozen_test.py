"""Fails when a frozen file is changed, added or removed."""

import hashlib
import pathlib

HERE = pathlib.Path(__file__).parent


def test_frozen_files_match_their_checksums():
    lines = (HERE / "SHA256SUMS").read_text().splitlines()
    recorded = {name: digest for digest, name in map(str.split, lines)}
    found = {path.relative_to(HERE).as_posix(): hashlib.sha256(path.read_bytes()).hexdigest()
             for path in HERE.glob("v[0-9]*/**/*")
             if path.is_file() and not {"__pycache__", ".pytest_cache"} & set(path.parts)}
    changed = sorted({name for name, _ in recorded.items() ^ found.items()})
    assert recorded and not changed, (
        f"frozen files differ: {changed}. They stand for programs that users have already "
        "written: restore them and make shardbus work with them.")
