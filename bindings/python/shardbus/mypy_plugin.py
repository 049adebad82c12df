"""Tells mypy how a typed call differs from the method: `plugins = shardbus.mypy_plugin`.

Annotations cannot say that a call is awaitable on an asyncio client whichever way its handler is
written, or that it takes no reply port.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, cast

from mypy import errorcodes, types
from mypy.plugin import AttributeContext, Plugin
from mypy.subtypes import find_member

from . import AsyncTypedEntity, TypedEntity
from .client.typed_calls import Calls

_CALLS = f"{Calls.__module__}.Calls"
_AWAITS = {f"{base.__module__}.{base.__name__}.{name}": awaits
           for cls, name, awaits in ((TypedEntity, "call", False), (AsyncTypedEntity, "call", True),
                                     (TypedEntity, "call_async", True)) for base in cls.__mro__}
_ANY = types.AnyType(types.TypeOfAny.special_form)


class TypedCalls(Plugin):
    def get_attribute_hook(self, fullname: str) -> Callable[[AttributeContext], types.Type] | None:
        if fullname in _AWAITS:
            return partial(self._calls, _AWAITS[fullname])
        owner, _, name = fullname.rpartition(".")
        return partial(self._call, name) if owner == _CALLS else None

    def _instance(self, name: str, *arguments: types.Type) -> types.Instance:
        return types.Instance(cast(Any, self.lookup_fully_qualified(name)).node, arguments)

    def _calls(self, awaits: bool, context: AttributeContext) -> types.Type:
        return self._instance(_CALLS, context.default_attr_type,
                              types.LiteralType(awaits, self._instance("builtins.bool")))

    def _call(self, name: str, context: AttributeContext) -> types.Type:
        hosted, awaits = cast(Any, context.type).args
        if name.startswith("_") or not isinstance(hosted, types.Instance):
            return context.default_attr_type
        method = types.get_proper_type(find_member(name, hosted, hosted))
        if method is None:
            context.api.fail(f'"{hosted.type.name}" has no attribute "{name}"', context.context,
                             code=errorcodes.ATTR_DEFINED)
        if not isinstance(method, types.CallableType):
            return method or _ANY
        reply = method.ret_type
        if isinstance(reply, types.Instance) and reply.type.fullname == "typing.Coroutine":
            reply = reply.args[2]
        kept = [at for at, kind in enumerate(method.arg_types) if ".ReplyPort" not in str(kind)]
        if len(kept) < len(method.arg_types):
            reply = _ANY
        if awaits.value:
            reply = self._instance("typing.Coroutine", _ANY, _ANY, reply)
        return method.copy_modified(arg_types=[method.arg_types[at] for at in kept],
                                    arg_kinds=[method.arg_kinds[at] for at in kept],
                                    arg_names=[method.arg_names[at] for at in kept], ret_type=reply)


def plugin(_version: str) -> type[Plugin]:
    return TypedCalls
