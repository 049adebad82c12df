"""Checks the TypeScript, Go and Java packages with the names and programs of 0.2.0."""

import languages
import names
import pytest
from v0_1.harness import run
from v0_2.support import HERE, Secured


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Secured(tmp_path_factory.mktemp("node")).started() as started:
        yield started


# Go needs no listing, because its program includes names.go.
@pytest.mark.parametrize("language", ["typescript", "java"])
def test_names(language, tmp_path):
    listing = getattr(languages, f"{language}_names")(tmp_path)
    breaches = names.breaches(HERE / f"{language}.txt", listing)
    assert not breaches, "\n".join(breaches)


@pytest.mark.parametrize("language", ["go", "typescript", "java"])
def test_program(language, tmp_path, node):
    command = getattr(languages, language)(HERE, tmp_path)
    run(*command, node.address, *node.keys().values(), HERE / "errors.txt")
