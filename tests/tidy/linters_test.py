"""The linters reach the files that they should, and report what is wrong in them."""

import check_clang_tidy
import check_headers
import check_python
import pytest
import scope
from common import ROOT


@pytest.mark.parametrize("changed, new_rules, arguments, expected", [
    ({"b", "c"}, False, [], ["b"]), (set(), False, [], []), (None, False, [], ["a", "b"]),
    (set(), True, [], ["a", "b"]), (set(), False, ["--all"], ["a", "b"])])
def test_only_files_known_to_pass_are_left_out(monkeypatch, changed, new_rules, arguments,
                                               expected):
    monkeypatch.setattr(scope, "changed_files", lambda: changed)
    monkeypatch.setattr(scope, "has_changed", lambda *_: new_rules)
    monkeypatch.setattr("sys.argv", ["check", *arguments])
    assert scope.to_check(["a", "b"], "rules") == expected


@pytest.mark.parametrize("name", [pytest.param(
    "bad.py", marks=() if scope.has_changed(*check_python.RULES) else pytest.mark.full)])
def test_ruff_and_mypy_report_a_bad_source(name, tmp_path):
    source = tmp_path / name
    source.write_text("import os\n\n\ndef untyped(value):\n    return value\n")
    from_ruff, from_mypy = check_python.check([str(source)])
    assert "F401" in from_ruff
    assert "no-untyped-def" in from_mypy


def test_clang_tidy_covers_the_product_and_new_tests_only():
    sources = set(check_clang_tidy.compile_commands())
    assert sources >= {*ROOT.glob("lib/**/*.cpp"), *ROOT.glob("bin/**/*.cpp")}
    assert ROOT / "tests/unit/api/views_test.cpp" in sources
    assert ROOT / "tests/unit/api/values_test.cpp" not in sources


def test_a_changed_header_is_checked_through_a_source():
    sources = check_clang_tidy.compile_commands()
    chosen = check_clang_tidy.covering({ROOT / "lib/transport/router.hpp"}, sources)
    assert chosen == {ROOT / "lib/transport/router.cpp"}


def test_a_public_header_is_compiled_when_something_that_it_includes_has_changed():
    public = ROOT / "include/shardbus"
    assert check_headers.headers(None) == sorted([*public.rglob("*.hpp"), *public.glob("c/*.h")])
    assert check_headers.headers({ROOT / "README.md"}) == []
    chosen = set(check_headers.headers({public / "options.hpp"}))
    assert chosen >= {public / "options.hpp", public / "node.hpp", public / "shardbus.hpp"}
    assert public / "export.hpp" not in chosen


def test_clang_tidy_reports_a_bad_source(tmp_path):
    (tmp_path / ".clang-tidy").symlink_to(ROOT / ".clang-tidy")
    source = tmp_path / "bad.cpp"
    source.write_text("int BadName() { return 0; }\n")
    other = tmp_path / "other.cpp"
    other.write_text("int WorseName() { return 0; }\n")
    found = check_clang_tidy.lint([other, source], [])
    assert "'BadName'" in found and "'WorseName'" in found and "suspicious-include" not in found
