"""Oversized configuration and arguments end in exit code 2 and a short message."""

import pytest
from daemons import ctl, run_daemon

SIZE = 1_000_000
LINES = {
    "bare value": "name = " + "x" * SIZE,
    "open string": 'name = "' + "x" * SIZE,
    "long value": 'name = "' + "x" * SIZE + '"',
    "long key": "x" * SIZE + " = 1",
    "blanks": " " * SIZE + "= 1",
    "digits": "workers = " + "1" * SIZE,
    "nested arrays": "seeds = " + "[" * SIZE,
    "nested tables": "seeds = " + "{a=" * SIZE,
    "dotted key": "a." * SIZE + "a = 1",
    "dotted section": "[" + "a." * SIZE + "a]",
    "dotted key after quotes": 'seeds = ["""#"""", {' + "a." * SIZE + "a = 1}]",
}


@pytest.mark.parametrize("kind", LINES)
def test_a_huge_line_is_reported_with_its_place(kind, tmp_path):
    file = tmp_path / "node.toml"
    file.write_text(f'cluster = "shop"\n{LINES[kind]}\n')
    done = run_daemon("--config", file, "--check-config")
    assert done.returncode == 2
    assert len(done.stderr) < 2000
    assert f"{file}:2" in done.stderr


def test_dots_in_comments_and_strings_are_not_nesting(tmp_path):
    file = tmp_path / "node.toml"
    file.write_text(f"# it's {'.' * SIZE}\nlog.level = 'warn'\nname = \"a.b.c\"\n")
    done = run_daemon("--config", file, "--check-config")
    assert done.returncode == 0, done.stderr


def test_an_endless_file_is_refused():
    done = run_daemon("--config", "/dev/zero", "--check-config")
    assert done.returncode == 2
    assert "larger than" in done.stderr


def test_a_huge_plan_id_is_a_usage_error():
    done = ctl("apply", "1" * 100_000)
    assert done.returncode == 2
    assert "no plan id" in done.stderr
