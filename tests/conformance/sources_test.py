"""Static checks of the packages and their runners."""

import sys

from runners import language
from toolchain import ROOT, run


def test_linter_and_type_checker_find_nothing(name):
    language(name).lint()


def test_error_tables_are_current():
    run(sys.executable, ROOT / "bindings/generate_errors.py", "--check")
