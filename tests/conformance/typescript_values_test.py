"""Stored values come back exactly in TypeScript: typescript/values.test.ts and property.test.ts."""

import pathlib

import pytest
from daemons import environment
from processes import Site
from runners import language
from toolchain import run

FIXTURE = pathlib.Path(__file__).parent / "typescript/fixtures/v0_2.json"


def test_values_and_changed_types(tmp_path):
    tests = language("typescript").compiled() / "dist/conformance/values.test.js"
    with Site(tmp_path) as site:
        run("node", tests, timeout=300,
            env=environment(NODE_ADDRESS=site.addresses["a"], FIXTURE=str(FIXTURE)))


@pytest.mark.parametrize("seeds", [5, pytest.param(20, marks=pytest.mark.full)])
def test_a_map_loses_no_change(seeds):
    run("node", language("typescript").compiled() / "dist/conformance/map.test.js",
        env=environment(SEEDS=str(seeds)))


@pytest.mark.parametrize("seeds", [150, pytest.param(1200, marks=pytest.mark.full)])
def test_random_values_come_back_or_are_refused(seeds):
    run("node", language("typescript").compiled() / "dist/conformance/property.test.js",
        env=environment(SEEDS=str(seeds)))
