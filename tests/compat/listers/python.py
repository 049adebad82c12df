"""Lists what the Python package exports."""

import dataclasses
import inspect
import re

PROTOCOLS = ("__enter__", "__exit__", "__aenter__", "__aexit__")
# These have no underscore only because other modules of the package call them.
INTERNAL = re.compile(
    r"(Client|AsyncClient|Worker)\.(submit|ask_future|ask_async|tell|answer|command)"
    r"|(\w*Watch|Results)\.__init__"
    r"|(\w*Entity|\w*Control|\w*Subscription|Context|ReplyPort)(?<!ActiveEntity)\.__init__")


def _parameters(function):
    for index, one in enumerate(inspect.signature(function).parameters.values()):
        if one.kind in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            yield "*" if one.kind is one.VAR_POSITIONAL else "**"
        elif one.name != "self":
            name = f"#{index}" if one.kind is one.POSITIONAL_ONLY else one.name
            yield name if one.kind is one.KEYWORD_ONLY else f"{index}:{name}"
            yield f"!{name}" if one.default is one.empty else f"{name}={one.default!r}"


def _members(kind):
    if dataclasses.is_dataclass(kind):
        yield from ((field.name, []) for field in dataclasses.fields(kind))
    for name, value in inspect.getmembers(kind):
        if inspect.isfunction(value) and (name == "__init__" or not name.startswith("_")):
            yield name, list(_parameters(value))
        elif name in PROTOCOLS or not (name.startswith("_") or hasattr(OSError, name)):
            yield name, []


def listing(package):
    exported = {name: getattr(package, name) for name in package.__all__}
    found = {}
    for name, value in exported.items():
        if not inspect.isclass(value):
            found[name] = list(_parameters(value))
            continue
        found[name] = [f"is {base.__name__}" for base in value.__mro__[1:-1]
                       if base in exported.values() or base in (Exception, TimeoutError)]
        # The frozen programs compare what the errors inherit with errors.txt.
        inherited = vars(package.ShardbusError) if "is ShardbusError" in found[name] else ()
        found |= {f"{name}.{member}": facts for member, facts in _members(value)
                  if member not in inherited and not INTERNAL.fullmatch(f"{name}.{member}")}
    return found
