"""Parses addresses of nodes, with the grammar of the C++ programs."""

from __future__ import annotations

import ipaddress
import re
from typing import Sequence, Tuple, Union

from ..error_table import BadAddress

_SOURCE = re.compile(r"(\[[\w:.%-]+\]|[\w:.%*-]+):(\*|(?P<port>\d{1,5}))", re.ASCII)


def listed(addresses: Union[str, Sequence[str]]) -> Tuple[str, ...]:
    """Returns each address once, as tcp://HOST:PORT. Any item may be a comma-separated list.

    Raises BadAddress for the first one that no node can have, or if there is none.
    """
    found = []
    for item in [addresses] if isinstance(addresses, (str, bytes)) else addresses:
        if not isinstance(item, str):
            raise _bad(item, "is no text")
        found += [join(*split(one), source_of(one)) for one in item.split(",") if one.strip()]
    if not found:
        raise BadAddress("no address of a node is given; write tcp://HOST:PORT")
    return tuple(dict.fromkeys(found))


def join(host: str, port: int, source: str = "") -> str:
    start = f"tcp://{source};" if source else "tcp://"
    return f"{start}[{host}]:{port}" if ":" in host else f"{start}{host}:{port}"


def source_of(address: str) -> str:
    """Returns the local end of libzmq's form tcp://SOURCE;HOST:PORT, or "". Raises BadAddress."""
    source, semicolon, _ = address.split("://", 1)[-1].rpartition(";")
    source = source.strip()
    match = _SOURCE.fullmatch(source)
    if semicolon and (match is None or int(match["port"] or 0) > 65535):
        raise _bad(address.strip(), "has a source before ';' that is not a local IP address or "
                                    "interface with a port (0 for any)")
    return source


def split(address: str) -> Tuple[str, int]:
    """Returns the remote host, without brackets, and its port. Raises BadAddress."""
    address = address.strip()
    scheme, separator, rest = address.partition("://")
    if separator and scheme.lower() != "tcp":
        raise _bad(address, "has a scheme other than tcp://")
    host, colon, port = (rest if separator else address).rpartition(";")[2].rpartition(":")
    if not colon or not host or port.endswith("]"):
        raise _bad(address, "has no host or no port")
    if host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
    elif ":" in host and is_literal(host):
        raise _bad(address, "has an IPv6 address without brackets, unlike tcp://[::1]:7400")
    if (not host or not host.isprintable() or any(c in host for c in "/[] ")
            or (":" in host and not is_literal(host))):
        raise _bad(address, "has a host that cannot be one")
    if not (port.isascii() and port.isdigit() and len(port) < 100 and 1 <= int(port) <= 65535):
        raise _bad(address, "has a port that is not a number from 1 to 65535")
    return host, int(port)


def is_literal(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _bad(address: object, wrong: str) -> BadAddress:
    return BadAddress(f"{address!r}: {wrong}; write tcp://HOST:PORT, for example "
                      "tcp://127.0.0.1:7400")
