"""Handlers and calls that cannot work are refused by the compiler, which says what to do."""

import subprocess

import pytest
from daemons import SOURCE

PROGRAM = """
#include <shardbus/entity.hpp>
using namespace shardbus;
struct Own { struct promise_type; };
struct Text { std::string text; MSGPACK_DEFINE_MAP(text) };
struct Wrong {
  Own handle(const int&);
  Task<> foreign() { co_await std::suspend_always(); }
  Task<> message(EntityRef ref) { (void)co_await ref.ask_async<int>("m", Text{"x"}); }
  Task<> lambda(Context& context, std::string text) { co_await context.blocking([text] {}); }
  Task<> named(EntityRef ref, Text text) { (void)co_await ref.ask_async<bool>("m", text); }
};
auto type = entity_type<Wrong>("wrong", {}, on<int>("own"));
"""


DEFINED = """
#include <shardbus/define.hpp>
using namespace shardbus;
struct Add { int amount = 0; MSGPACK_DEFINE_MAP(amount) };
struct Get {};
struct Bare { int amount = 0; };
struct Cart {
  static constexpr auto kDefinition =
      define("cart", method<Add>("add"), method<Get, int>("get").read_only());
};
struct Adding : Cart { void handle(const Add&); int state = 0; };
template <class M, class R = void>
struct One { static constexpr auto kDefinition = define("one", method<M, R>("m")); };
"""
NO_METHOD = "no method of this entity takes this type of message"
NO_MACRO = "has no msgpack macro"
WRONG_REPLY = "does not answer with the reply type of its method"
# By name: the declarations, the statement, and the words of the only error.
MISTAKES = {
    "message": ("", 'node.entity<Cart>("a").ask(Bare{})', NO_METHOD),
    "optional": ("", 'node.entity<One<int>>("a").tell(std::optional<int>())', NO_METHOD),
    "named_reply": ("", 'node.entity<Cart>("a").ask<bool>(Get{})', "this is not the reply type"),
    "callback": ("", 'node.entity<Cart>("a").ask(Get{}, {}, [](Result<bool>) {})',
                 "the callback must take a Result of the reply type"),
    "watch": ("", 'node.entity<Cart>("a").watch(Add{})', "only a read-only method can be watched"),
    "no_definition": ("", 'node.entity<Add>("a").ask(Add{})', "the class has no definition"),
    "message_macro": ("", 'node.entity<One<Bare>>("a").ask(Bare{})', NO_MACRO),
    "reply_macro": ("struct E : One<Get, std::vector<Bare>> { int state; };", "node.host<E>()",
                    NO_MACRO),
    "state_macro": ("struct E : One<Get> { void handle(const Get&); Bare state; };",
                    "node.host<E>()", NO_MACRO),
    "no_handler": ("", "node.host<Adding>()", "a method of the definition has no handler"),
    "not_const": ("struct E : Adding { using Adding::handle; int handle(const Get&); };",
                  "node.host<E>()", "the handler of a read-only method must be `const`"),
    "returned": ("struct E : One<Get, int> { std::optional<int> handle(const Get&); int state; };",
                 "node.host<E>()", WRONG_REPLY),
    "port": ("struct E : One<Get, int> { void handle(const Get&, ReplyPort<bool>); int state; };",
             "node.host<E>()", WRONG_REPLY),
    "no_state": ("struct E : One<Get> { void handle(const Get&); };", "node.host<E>()",
                 "this class has nothing to store"),
}


def compile_errors(program):
    return subprocess.run(
        ["g++", "-std=c++20", "-fsyntax-only", "-fno-diagnostics-show-caret", "-DMSGPACK_NO_BOOST",
         "-I", SOURCE / "include", "-x", "c++", "-"],
        input=program, capture_output=True, text=True, check=False).stderr


def errors_with_definitions(declarations, statement):
    errors = compile_errors(
        f"{DEFINED}{declarations}\nvoid use(Node& node) {{ (void){statement}; }}")
    return [line for line in errors.splitlines() if "error: " in line]


@pytest.mark.full
@pytest.mark.parametrize("name", MISTAKES)
def test_a_mistake_with_a_definition_gives_one_sentence(name):
    *program, sentence = MISTAKES[name]
    errors = errors_with_definitions(*program)
    assert len(errors) == 1 and sentence in errors[0], errors


@pytest.mark.full
def test_a_missing_macro_inside_a_struct_is_explained():
    errors = errors_with_definitions(
        "struct Holder { std::vector<Bare> items; MSGPACK_DEFINE_MAP(items) };",
        'node.entity<One<Holder>>("a").tell(Holder{})')
    assert NO_MACRO in errors[0], errors


@pytest.mark.full
def test_each_mistake_is_explained():  # B7
    errors = compile_errors(PROGRAM)
    version = int(subprocess.check_output(["g++", "-dumpversion"], text=True).split(".")[0])
    assert "must return shardbus::Task<T>" in errors
    assert "wrap anything else with Context::callback" in errors
    assert errors.count("store it in a variable first") == (2 if version < 13 else 0)
