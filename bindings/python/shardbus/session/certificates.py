"""Reads and checks ZeroMQ certificates. No error quotes a file's content."""

from __future__ import annotations

import codecs
import dataclasses
import os
import re
import stat
import struct

import zmq
from zmq.utils import z85

from ..error_table import InvalidArgument

KEY_CHARACTERS = 40
MAX_FILE_BYTES = 64 << 10
REMEDY = "`shardbusctl keygen NAME` writes a valid pair"

_FIELD = re.compile(rb"""\s*(public-key|secret-key)\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*))""")
_LIKE_A_KEY = re.compile(r"[0-9a-zA-Z.\-:+=^!/*?&<>()\[\]{}@%$#]{36,44}")


@dataclasses.dataclass(frozen=True)
class Certificate:
    """Keys are Z85 text."""

    public: bytes
    secret: bytes = dataclasses.field(default=b"", repr=False)


def checked_path(option: str, value: object) -> str:
    """Returns an absolute path, since the file is read again later. Raises InvalidArgument."""
    path = os.fspath(value) if isinstance(value, (str, os.PathLike)) else None
    if not isinstance(path, str) or "\0" in path:
        raise InvalidArgument(f"{option} (a {type(value).__name__}) is not the path of a file")
    like_a_key = _LIKE_A_KEY.fullmatch(path.strip()) and not path.endswith((".key", ".key_secret"))
    if (like_a_key or "\n" in path) and not os.path.lexists(path):
        raise InvalidArgument(f"{option} names no file and is not shown, because it looks like a "
                              "key; give the path of a certificate")
    return os.path.abspath(path)


def read_client_key(path: str) -> Certificate:
    """Reads a secret certificate. Raises InvalidArgument."""
    what = f"client_key {path}"
    found = _read(what, path)
    if not found.secret:
        raise InvalidArgument(f"{what} has no secret key; give the client's NAME.key_secret file")
    if zmq.curve_public(found.secret) != found.public:
        raise InvalidArgument(f"{what}: the public key does not match the secret key; {REMEDY}")
    return found


def read_server_keys(path: str) -> list[bytes]:
    """Reads a public certificate, or each *.key file of a folder. Raises InvalidArgument."""
    files = [path]
    if os.path.isdir(path):
        try:
            names = sorted(name for name in os.listdir(path) if name.endswith(".key"))
        except OSError as error:
            raise InvalidArgument(f"server_key {path} cannot be read: {error.strerror}") from None
        files = [os.path.join(path, name) for name in names]
    if not files:
        raise InvalidArgument(f"server_key {path} has no *.key file; copy the nodes' public "
                              "certificates there")
    return list(dict.fromkeys(map(_read_server_key, files)))


def _read_server_key(path: str) -> bytes:
    what = f"server_key {path}"
    found = _read(what, path)
    if found.secret:
        raise InvalidArgument(f"{what} has a secret key; give the nodes' public NAME.key file")
    return found.public


def _read(what: str, path: str) -> Certificate:
    keys: dict[bytes, bytes] = {}
    section = b""
    for line in _content(what, path).removeprefix(codecs.BOM_UTF8).splitlines():
        if line[:1].isalpha() and b"=" not in line:
            section = line.split()[0]
        match = _FIELD.match(line)
        if match is None or section != b"curve":
            continue
        name, key = match[1], match[2] or match[3] or match[4] or b""
        fault = "appears twice" if name in keys else _fault(key)
        if fault:
            raise InvalidArgument(f"{what}: {name.decode()} {fault}; {REMEDY}")
        keys[name] = key
    if b"public-key" not in keys:
        raise InvalidArgument(f"{what} is not a ZeroMQ certificate (no public-key in a curve "
                              f"section); {REMEDY}")
    return Certificate(keys[b"public-key"], keys.get(b"secret-key", b""))


def _content(what: str, path: str) -> bytes:
    try:
        # Opening a pipe could block, and it could not be read again.
        if not stat.S_ISREG(os.stat(path).st_mode):
            raise InvalidArgument(f"{what} is not a regular file")
        with open(path, "rb") as file:
            content = file.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        raise InvalidArgument(f"{what} cannot be read: {error.strerror}") from None
    if len(content) > MAX_FILE_BYTES:
        raise InvalidArgument(f"{what} is too large for a certificate; {REMEDY}")
    return content


def _fault(key: bytes) -> str:
    if len(key) != KEY_CHARACTERS:
        return f"has {len(key)} characters instead of {KEY_CHARACTERS}"
    try:
        return "" if any(z85.decode(key)) else "is all zeros"
    except (KeyError, ValueError, struct.error):
        return "is not valid Z85"
