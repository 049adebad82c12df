import pathlib
import sys

TESTS = pathlib.Path(__file__).parents[1]
for folder in (TESTS / "chaos", TESTS / "support", TESTS.parent / "bindings/python"):
    sys.path.insert(0, str(folder))
