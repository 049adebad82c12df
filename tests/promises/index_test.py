"""The index in README.md names tests that exist, for every section of both documents."""

import re

import pytest
from caller import PROTOCOL
from check_peers import TESTS, wrong_with
from daemons import SOURCE

README = (SOURCE / "README.md").read_text()
ROWS = re.findall(r"^\| ([^|]+) \| [^|]+ \| (.*) \|$", (TESTS / "promises/README.md").read_text(),
                  re.M)[1:]


def problems_in(cell):
    """A name that starts with `::` is in the same file as the one before it."""
    file, references = "", re.findall(r"`([^`]+)`", cell)
    problems = [] if references else ["names no test"]
    for reference in references:
        file = reference.partition("::")[0] or file
        if reference.startswith("::"):
            reference = file + reference
        script = reference.endswith(".sh") and (TESTS / reference).is_file()
        if wrong := not script and wrong_with(reference):
            problems.append(f"{reference} {wrong}")
    return problems


def test_every_named_test_exists():
    assert [f"{where}: {problem}" for where, cell in ROWS for problem in problems_in(cell)] == []


@pytest.mark.parametrize("cell", ["none", "`promises/gone_test.py::test_x`",
                                  "`promises/index_test.py::test_every_named_test_exists` `::x`"])
def test_a_missing_test_is_noticed(cell):
    assert len(problems_in(cell)) == 1


def test_every_section_has_a_row():
    numbers = set(re.findall(r"^#+ (\d+(?:\.\d)?)\.? ", PROTOCOL, re.M)) - {"10", "12"}  # no text
    headings = {"Introduction", *re.findall(r"^## (.*)$", README, re.M)}
    assert {where for where, _ in ROWS} == numbers | headings


def test_the_figures_of_the_readme_are_those_of_the_benchmark_page():
    """Allows for rounding to the digits that the README gives."""
    def numbers(text):
        return [(float(digits.replace(",", "")) * (1e6 if million else 1),
                 len(digits.replace(",", "").replace(".", "").rstrip("0")))
                for digits, million in re.findall(r"(\d[\d,]*(?:\.\d+)?)( million)?", text)]

    measured = [value for value, _ in numbers((TESTS / "bench/README.md").read_text())]
    quoted = numbers(README.partition("## Performance")[2].partition("\n## ")[0])
    assert quoted
    for value, digits in quoted:
        assert any(float(f"{one:.{max(digits, 2)}g}") == value for one in measured), value


def test_no_node_raises_too_many_hops():
    sources = [path for path in (SOURCE / "lib").rglob("*") if path.suffix in (".cpp", ".hpp")]
    assert sources and not [path for path in sources if "too_many_hops" in path.read_text()]
