"""Writes C++ that uses every public name of the C++ and C headers, from clang's syntax tree.

Only freeze.py needs this. The gate itself compiles the result.
"""

import json
import re
import subprocess

PREAMBLE = r"""
#pragma GCC diagnostic ignored "-Winvalid-offsetof"
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"

namespace frozen {

void expect(bool holds, const char* file = __builtin_FILE(), int line = __builtin_LINE());

template <class T>
T&& any() {
  std::abort();
}

// A field must come straight after the one before it, so new fields can only be appended.
#define STRUCT(...) using S = __VA_ARGS__; const S s{}; std::size_t end = 0
#define FIELD(name, ...) \
  static_assert(std::is_same_v<decltype(S::name), __VA_ARGS__>); \
  ::frozen::expect(offsetof(S, name) - end < alignof(decltype(S::name))); \
  end = offsetof(S, name) + sizeof(S::name)
#define DEFAULT(name, ...) ::frozen::expect(s.name == decltype(S::name)(__VA_ARGS__))
#define POSITIONAL(...) static_assert(sizeof(S{__VA_ARGS__}) > 0)
#define ENUM(name, number) static_assert(static_cast<int>(name) == number)
// The call is compiled so that the linker has to find the function too. It never runs.
#define CALL(call, ...) (void)call; static_assert(std::is_same_v<decltype call, __VA_ARGS__>)
#define SELF ::frozen::any<Base&>()
#define CONST ::frozen::any<const Base&>()
#define ARG(...) ::frozen::any<__VA_ARGS__>()

}  // namespace frozen
"""
# Class templates are checked in one instance.
INSTANCES = {"ClassTemplateDecl": "<int>", "ClassTemplateSpecializationDecl": "<void>",
             "ClassTemplatePartialSpecializationDecl": "<void()>"}
ARGUMENTS = {"Map": "<int, int>", "ClusterFixture": "<std::monostate>"}
# Public only because the library's own templates call them.
INTERNAL = re.compile(r"Task::(start|done|suspend|result)|Context::serve|AnyReplyPort::state"
                      r"|kIsTextValue|PlainForm")


def _declarations(include, headers, *flags):
    source = "".join(f"#include <{header}>\n" for header in headers)
    text = subprocess.run(
        ["clang++-22", "-std=c++20", "-DMSGPACK_NO_BOOST", "-I", include, "-fsyntax-only", "-xc++",
         "-Xclang", "-ast-dump=json", *flags, "-"],
        input=source, stdout=subprocess.PIPE, text=True, check=True).stdout
    return [json.loads(part) for part in re.findall(r"(?ms)^\{$.*?^\}$", text)]


def _inner(node, *kinds):
    return [one for one in node.get("inner", []) if one.get("kind") in kinds]


def _type(node):
    return node["type"]["qualType"]


def _public_members(record):
    public = record["tagUsed"] == "struct"
    for member in record.get("inner", []):
        if member["kind"] == "AccessSpecDecl":
            public = member["access"] == "public"
        elif public and not member.get("isImplicit") and not member.get("explicitlyDeleted"):
            yield member


def _value(node):
    """Returns the source of a default made of literals and enumerators, or None for {}."""
    kind, parts = node["kind"], [part for part in map(_value, node.get("inner", [])) if part]
    if kind == "DeclRefExpr":
        target = node["referencedDecl"]
        scope = f"{_type(target)}::" if target["kind"] == "EnumConstantDecl" else ""
        return scope + target["name"]
    if kind.endswith("Literal") or kind == "CXXBoolLiteralExpr":
        return json.dumps(node["value"]) if kind == "CXXBoolLiteralExpr" else node["value"]
    if kind == "UnaryOperator":
        return node["opcode"] + parts[0]
    if kind == "BinaryOperator":
        return f"{parts[0]}ULL {node['opcode']} {parts[1]}"
    if kind == "CXXFunctionalCastExpr" and "chrono" in _type(node):
        return f"{_type(node)}({parts[0]})"
    if kind == "CXXStdInitializerListExpr":
        return f"std::initializer_list<std::string>{{{', '.join(parts)}}}"
    return parts[0] if parts else None


def _signature(function):
    """Returns the result type, the parameters and the qualifiers."""
    result, qualifiers = re.fullmatch(r"(.*?) ?\(.*\)(.*)", _type(function)).groups()
    return result, _inner(function, "ParmVarDecl"), qualifiers


def _calls(function, callee):
    """Calls the function with all its parameters, and with only those that are required."""
    result, parameters, _ = _signature(function)
    if any("detail::" in _type(one) for one in parameters):
        return
    required = sum("init" not in one for one in parameters)
    for count in sorted({required, len(parameters)}):
        call = f"{callee}({', '.join(f'ARG({_type(one)})' for one in parameters[:count])})"
        unnamed = function["kind"] == "CXXConstructorDecl" or "detail::" in result
        yield f"(void){call};" if unnamed else f"CALL(({call}), {result});"


def _enumerators(enum, scope):
    number = 0
    for constant in _inner(enum, "EnumConstantDecl"):
        number = int(_value({"kind": "", **constant}) or number)
        yield f"ENUM({scope}{constant['name']}, {number});"
        number += 1


def _fields(fields):
    yield "STRUCT(Base);"
    for field in fields:
        default = (_value(field) or "").replace("shardbus::", "")
        yield f"FIELD({field['name']}, {_type(field)});" + (
            f" DEFAULT({field['name']}, {default});" if default else "")
    yield f"POSITIONAL({', '.join('s.' + field['name'] for field in fields)});"


def _subclasses(name, methods):
    """A subclass that overrides what it has to, and one that also overrides the rest."""
    for subclass, base, pure in (("Least", name, True), ("Most", f"Least{name}", False)):
        yield f"struct {subclass}{name} : {base} {{"
        for method in methods:
            if method.get("virtual") and method.get("pure", False) == pure:
                result, parameters, qualifiers = _signature(method)
                yield (f"  {result} {method['name']}({', '.join(map(_type, parameters))})"
                       f"{qualifiers} override;")
        yield "};"
    yield f"static_assert(!std::is_abstract_v<Least{name}>);"


class _Writer:
    """Each class gets a subclass, in whose scope the types of its members can be named."""

    def __init__(self):
        self.lines, self.checks = [], []

    def record(self, record, spelled, namespace):
        members = [one for one in _public_members(record)
                   if not INTERNAL.fullmatch(f"{record['name']}::{one.get('name')}")]
        name = "Uses" + re.sub(r"\W", "", spelled)
        self.lines += [f"struct {name} : {spelled} {{", f"  using Base = {spelled};"]
        self.lines += dict.fromkeys(
            f"  using Base::{one['name']};" for one in members
            if self._only_named(one, is_template="<" in spelled))
        if "<" not in spelled:
            self._body(record, members, f"{namespace}::{name}")
        self.lines.append("};")
        if any(one.get("pure") for one in members):
            self.lines += _subclasses(spelled, [
                one for one in members if one["kind"] == "CXXMethodDecl"])
        for one in members:
            if one["kind"] == "ClassTemplateDecl":
                self.record(_inner(one, "CXXRecordDecl")[0], f"{spelled}::{one['name']}<int>", "")

    @staticmethod
    def _only_named(member, is_template):
        if member["kind"] == "FunctionTemplateDecl":
            return not _inner(member, "CXXConstructorDecl")
        return member["kind"] in ("TypeAliasDecl", "TypeAliasTemplateDecl") or (
            is_template and member["kind"] in ("CXXMethodDecl", "CXXConversionDecl", "FieldDecl"))

    def _body(self, record, members, name):
        uses = [f"static_assert(std::is_convertible_v<Base*, {_type(base)}*>);"
                for base in record.get("bases", [])]
        for one in members:
            if one["kind"] in ("CXXMethodDecl", "CXXConversionDecl"):
                owner = "CONST." if "const" in _signature(one)[2] else "SELF."
                uses += _calls(one, ("Base::" if "storageClass" in one else owner) + one["name"])
            elif one["kind"] == "CXXConstructorDecl":
                uses += _calls(one, "Base")
            elif one["kind"] == "EnumDecl":
                uses += _enumerators(one, f"{one['name']}::")
            elif one["kind"] == "FriendDecl":
                uses.append("static_assert(std::equality_comparable<Base>);")
        if uses:
            self._function("[[gnu::used]] static void uses()", uses)
        fields = [one for one in members if one["kind"] == "FieldDecl"]
        if record["name"] == "Delivery":  # only the library makes one
            self._function("static void check()", (
                f"CALL((SELF.{one['name']}), {_type(one)});" for one in fields))
        elif fields:
            self._function("static void check()", _fields(fields))
            self.checks.append(f"  {name}::check();")

    def _function(self, head, body):
        self.lines += [f"  {head} {{", *(f"    {line}" for line in body), "  }"]

    def scope(self, declarations, prefix):
        namespace, calls = f"{prefix}frozen_uses", []
        self.lines.append(f"\nnamespace {namespace} {{")
        for one in declarations:
            kind, name = one["kind"], one.get("name", "").rpartition("::")[2]
            if kind in ("NamespaceDecl", "CXXMethodDecl") or INTERNAL.fullmatch(name):
                continue
            using = f"using ::{prefix}{name};"
            if name and using not in self.lines:
                self.lines.append(using)
            record = (_inner(one, "CXXRecordDecl")[0] if kind == "ClassTemplateDecl" else one)
            if kind == "EnumDecl":
                self.lines += _enumerators(one, f"{name}::" if name else "")
            elif kind == "FunctionDecl":
                calls += _calls(one, name)
            elif kind in ("TypeAliasDecl", "TypedefDecl") and "struct " not in _type(one):
                self.lines.append(f"static_assert(std::is_same_v<{name}, {_type(one)}>);")
            elif record.get("completeDefinition"):
                self.record(record, name + ARGUMENTS.get(name, INSTANCES.get(kind, "")), namespace)
        self._function("[[gnu::used]] static void uses()", calls)
        self.lines.append(f"}}  // namespace {namespace}")


def _contents(declarations, name):
    return [one for namespace in declarations for one in namespace.get("inner", [])
            if namespace["kind"] == "NamespaceDecl" and namespace.get("name") == name]


def source(include):
    headers = sorted(path.relative_to(include).as_posix() for path in include.rglob("*.h*"))
    cpp = _contents(_declarations(include, headers, "-Xclang", "-ast-dump-filter=shardbus"),
                    "shardbus")
    c = _inner(_declarations(include, ["shardbus/c/shardbus.h"])[0], "LinkageSpecDecl")[-1]
    writer = _Writer()
    writer.scope(cpp, "shardbus::")
    writer.scope(_contents(cpp, "store"), "shardbus::store::")
    writer.scope([one for one in c["inner"] if one["kind"].endswith("Decl")], "")
    return "\n".join([
        "// Uses every public name of the C++ and C headers. Written by freeze.py.",
        *(f"#include <{header}>" for header in headers), PREAMBLE, *writer.lines,
        "\nnamespace frozen {", "inline void check_structs() {", *writer.checks, "}", "}\n"])


def without_repeats(text, earlier):
    """Removes the classes and names that the source of earlier releases uses in the same way."""
    for block, name in re.findall(r"(?ms)^(struct (Uses\w+) .*?^\};\n)", text):
        if block in earlier and text.count(f"struct {name} ") == 1:
            text = re.sub(rf"(?m)^.*::{name}::check\(\);\n", "", text.replace(block, ""))
    return re.sub(r"(?m)^(using ::|ENUM\().*\n",
                  lambda line: "" if line[0] in earlier else line[0], text)
