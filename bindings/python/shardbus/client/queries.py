"""Queries of views and lists of stored ids. The node evaluates them, one page at a time."""

from __future__ import annotations

import collections
import sys
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from .. import checks, wire
from ..error_table import InvalidArgument
from ..errors import outcome_of_call
from ..values import convert
from .admin import Admin, BlockingAdmin, run_blocking
from .control import MAX_PAGE
from .defined_types import CLASSES
from .typed_calls import type_name_of

if TYPE_CHECKING:
    from .client import Caller

Where = Mapping[str, Any] | Iterable[tuple[str, str, Any]] | None


class Row(NamedTuple):
    id: str | bytes  # bytes only if it is not UTF-8
    view: Any


class Results[Item]:
    """An iterator, and an async iterator, that holds one page. Threads: one reader at a time.

    After an error or a cancellation, it continues where it was.
    """

    def __init__(self, caller: Caller, method: str, request: dict[str, Any], key: str,
                 read: Callable[[Any], Item], limit: int | None, timeout: float | None) -> None:
        self._caller, self._method, self._request = caller, method, request
        self._key, self._read = key, read
        self._left = sys.maxsize if limit is None else checks.whole("limit", limit, 0, sys.maxsize)
        self._timeout = checks.seconds(timeout)
        self._page: collections.deque[Any] = collections.deque()
        self._more = True

    def __iter__(self) -> Results[Item]:
        return self

    def __next__(self) -> Item:
        if not self._page:
            run_blocking(self._fetch(BlockingAdmin(self._caller, self._timeout)))
        if not self._page:
            raise StopIteration
        return self._read(self._page.popleft())

    def __aiter__(self) -> Results[Item]:
        return self

    async def __anext__(self) -> Item:
        if not self._page:
            await self._fetch(Admin(self._caller, self._timeout))
        if not self._page:
            raise StopAsyncIteration
        return self._read(self._page.popleft())

    async def _fetch(self, admin: Admin) -> None:
        while self._more and self._left and not self._page:  # an empty page need not be the last
            request = {**self._request, "limit": min(self._left, MAX_PAGE)}
            with outcome_of_call:
                reply = await admin.ask("", self._method, request)
            self._page.extend(reply[self._key][:self._left])
            self._left -= len(self._page)
            self._request["after"] = reply.get("next")
            self._more = reply.get("next") is not None


def query(caller: Caller, kind: str | type, where: Where, order_by: str | None, descending: bool,
          limit: int | None, view_type: Any, timeout: float | None) -> Results[Row]:
    name = _type_name(kind)
    converter = None if view_type is None else convert.view_converter(view_type, name in CLASSES)

    def read(row: list[Any]) -> Row:
        with outcome_of_call:
            return Row(_id(row[0]), row[1] if converter is None else converter(row[1], "view"))

    request = {"type": name, "where": _conditions(where), "order_by": order_by,
               "descending": checks.flag("descending", descending)}
    return Results(caller, "query", request, "rows", read, limit, timeout)


def stored_ids(caller: Caller, kind: str | type, limit: int | None,
               timeout: float | None) -> Results[str | bytes]:
    return Results(caller, "stored_ids", {"type": _type_name(kind)}, "ids", _id, limit, timeout)


def _type_name(kind: str | type) -> str:
    name = type_name_of(kind) if isinstance(kind, type) else kind
    return checks.text("type", name, 1, wire.TYPE_BYTES)


def _conditions(where: Where) -> list[Any]:
    if where is None:
        return []
    if isinstance(where, Mapping):
        return [(field, "=", value) for field, value in where.items()]
    listed: list[Any] = list(where) if isinstance(where, Iterable) else [where]
    if not all(isinstance(one, (tuple, list)) and len(one) == 3 for one in listed):
        raise InvalidArgument(f"where={where!r}: use a dict such as {{'sold_out': True}}, or a "
                              "list such as [('free', '>=', 2)]")
    return [(field, "=" if sign == "==" else sign, value) for field, sign, value in listed]


def _id(raw: bytes) -> str | bytes:
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return raw
