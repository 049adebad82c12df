"""The linters and type checkers of TypeScript, Go, Java and the web console.

Installing one takes longer than most tests. So the default run leaves out a language whose sources
are the same as at the last linted commit, and --full checks all of them.
"""

import shutil
import sys

import check_javascript
import pytest
from common import ROOT
from scope import has_changed

sys.path.insert(0, str(ROOT / "tests/conformance"))
sys.path.append(str(ROOT / "tests/bench/wallet"))

import programs  # noqa: E402  (needs the folders above)
from runners import language  # noqa: E402
from toolchain import run  # noqa: E402

CONSOLE = (check_javascript.CONSOLE, *check_javascript.SETTINGS, check_javascript.__file__)


def when_changed(name, *places):
    return pytest.param(name, marks=() if has_changed(*places) else pytest.mark.full)


def package(name, *more):
    return when_changed(name, f"bindings/{name}", f"tests/conformance/{name}", *more)


@pytest.mark.parametrize("name", [
    "python", package("typescript"), package("go", "tests/vectors"),
    package("java", "tests/vectors")])
def test_linter_and_type_checker_find_nothing(name):
    language(name).lint()


@pytest.mark.parametrize("name", [
    when_changed(name, f"tests/bench/wallet/{name}") for name in programs.BUILDERS])
def test_the_linters_find_nothing_in_the_wallet_benchmark(name):
    programs.lint(name)


def test_error_tables_are_current():
    run(sys.executable, ROOT / "bindings/generate_errors.py", "--check")


@pytest.mark.parametrize("name", [when_changed("console", *CONSOLE)])
def test_eslint_and_tsc_find_nothing(name):
    assert not list(check_javascript.check(ROOT / "lib/http" / name))


@pytest.mark.parametrize("name", [when_changed("tickets", "examples/tickets/web", *CONSOLE[1:])])
def test_eslint_and_tsc_find_nothing_in_the_example(name):
    assert not list(check_javascript.check(ROOT / "examples" / name / "web"))


@pytest.mark.parametrize("name", [when_changed("bad.js", *CONSOLE)])
def test_eslint_and_tsc_report_a_bad_source(name, tmp_path):
    shutil.copy(check_javascript.CONSOLE / "jsconfig.json", tmp_path)
    (tmp_path / name).write_text("export const show = (id) => (document.body.innerHTML = id);")
    from_eslint, from_tsc = check_javascript.check(tmp_path)
    assert "User text must stay text" in from_eslint
    assert "implicitly has an 'any' type" in from_tsc
