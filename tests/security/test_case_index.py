"""README.md accounts for all 52 robustness cases, with tests that exist."""

import re
import sys

import pytest
from daemons import SOURCE

sys.path.append(str(SOURCE / "tests/tidy"))
from check_peers import wrong_with  # noqa: E402

ROWS = re.findall(r"^\| (\d+|H\d+) \| [^|]+ \| (.*) \|$",
                  (SOURCE / "tests/security/README.md").read_text(), re.M)


def problems_in(cell):
    """A name that starts with `::` is in the same file as the one before it."""
    file, references = "", re.findall(r"`([^`]+)`", cell)
    problems = [] if references or "[risk]" in cell else ["names neither a test nor a risk"]
    for reference in references:
        file = reference.partition("::")[0] or file
        whole = file + reference if reference.startswith("::") else reference
        if wrong := wrong_with(whole):
            problems.append(f"{whole} {wrong}")
    return problems


def test_every_case_has_one_row():
    assert [number for number, _ in ROWS] == [*map(str, range(1, 53)), "H067"]


def test_every_named_test_exists():
    assert [f"{number}: {problem}" for number, cell in ROWS for problem in problems_in(cell)] == []


@pytest.mark.parametrize("cell", [
    "none", "[risk] `security/gone.py::test_x`",
    "`security/test_case_index.py::test_every_case_has_one_row` `::x`"])
def test_a_missing_test_is_noticed(cell):
    assert len(problems_in(cell)) == 1
