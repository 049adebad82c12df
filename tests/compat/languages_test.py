"""Checks the TypeScript, Go and Java packages with the names and programs of the releases."""

import languages
import names
import pytest
from v0_1.harness import SHARDBUSD, run, start_broker
from v0_2.support import HERE, Secured


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Secured(tmp_path_factory.mktemp("node")).started() as started:
        yield started


# Go needs no listing, because its program includes names.go.
@pytest.mark.parametrize("language", ["typescript", "java"])
def test_names(language, tmp_path):
    names.check(f"{language}.txt", getattr(languages, f"{language}_names")(tmp_path))


@pytest.mark.parametrize("language", ["go", "typescript", "java"])
def test_program_of_v0_2(language, tmp_path, node):
    command = getattr(languages, language)(HERE, tmp_path)
    run(*command, node.address, *node.keys().values(), HERE / "errors.txt")


@pytest.mark.parametrize("language", ["go", "typescript", "java"])
def test_program_of_v0_3(language, tmp_path):
    command = getattr(languages, language)(HERE.with_name("v0_3"), tmp_path)
    with start_broker("a", "--testing") as broker:
        run(*command, broker.address, env={"SHARDBUS_BIN_DIR": str(SHARDBUSD.parent)})
