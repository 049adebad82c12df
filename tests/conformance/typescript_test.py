"""What is particular to the TypeScript package: typescript/package.test.ts."""

from daemons import environment
from processes import Site
from runners import language
from toolchain import run


def test_package(tmp_path):
    tests = language("typescript").compiled() / "dist/conformance/package.test.js"
    with Site(tmp_path) as site:
        run("node", tests, timeout=300, env=environment(NODE_ADDRESS=site.addresses["a"]))
