"""Selects the Python package under test."""

import sys

from v0_1.harness import PACKAGE

sys.path.insert(0, str(PACKAGE))
