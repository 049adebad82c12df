"""Handlers that cannot work are refused by the compiler, with a message that says what to do."""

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


@pytest.mark.full
def test_each_mistake_is_explained():  # B7
    errors = subprocess.run(
        ["g++", "-std=c++20", "-fsyntax-only", "-fno-diagnostics-show-caret", "-DMSGPACK_NO_BOOST",
         "-I", SOURCE / "include", "-x", "c++", "-"],
        input=PROGRAM, capture_output=True, text=True, check=False).stderr
    version = int(subprocess.check_output(["g++", "-dumpversion"], text=True).split(".")[0])
    assert "must return shardbus::Task<T>" in errors
    assert "wrap anything else with Context::callback" in errors
    assert errors.count("store it in a variable first") == (2 if version < 13 else 0)
