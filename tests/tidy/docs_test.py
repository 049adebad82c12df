"""Relative links and anchors resolve, and documents cite nothing outside the repository."""

import collections
import re

import pytest
from common import ROOT, name_of, project_files

DOCUMENTS = project_files(".md")
GENERATED = {"growth.md"}  # written by tests/bench/growth/run
FENCED = re.compile(r"^ *```.*?^ *```$", re.S | re.M)
LINK = re.compile(r"(?:\]\(|^\[[^]\n]+\]: +)([^)\s]+)", re.M)
URL = re.compile(r"\b(?:https?://|mailto:)\S+")


def anchors(text):
    """Yields the anchors that GitHub gives to the headings."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ (.*)$", FENCED.sub("", text), re.M):
        slug = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        yield f"{slug}-{seen[slug]}" if seen[slug] else slug
        seen[slug] += 1


def broken_links(document, root):
    prose = re.sub(r"`[^`]*`", "", FENCED.sub("", document.read_text()))
    for link in LINK.findall(prose):
        if URL.match(link):
            continue
        name, _, anchor = link.partition("#")
        target = (document.parent / name if name else document).resolve()
        if not target.is_relative_to(root.resolve()) or not target.exists():
            yield link
        elif anchor and (target.is_dir() or anchor not in anchors(target.read_text())):
            yield link


def outside_citations(text):
    """Returns mentions of a `shared` folder, and of Markdown files that the repository lacks."""
    text = URL.sub("", text)
    known = {document.name for document in DOCUMENTS} | GENERATED
    files = [name for name in re.findall(r"[\w-]+\.md\b", text) if name not in known]
    return re.findall(r"\.\./shared\b|\bshared/", text) + files


@pytest.mark.parametrize("document", DOCUMENTS, ids=name_of)
def test_links_resolve(document):
    assert list(broken_links(document, ROOT)) == []


@pytest.mark.parametrize("document", DOCUMENTS, ids=name_of)
def test_only_the_repository_is_cited(document):
    assert outside_citations(document.read_text()) == []


def linked_from(name):
    page = ROOT / name
    return {(page.parent / link.partition("#")[0]).resolve()
            for link in LINK.findall(page.read_text())}


def test_the_index_lists_every_page_for_users():
    index = "lib/docs/README.md"
    pages = {page.resolve() for page in DOCUMENTS
             if name_of(page).startswith(("bin/", "bindings/", "examples/", "lib/docs/"))}
    assert pages - linked_from(index) == {(ROOT / index).resolve()}


def test_the_index_of_examples_lists_each():
    listed = {path if path.is_dir() else path.parent for path in linked_from("examples/README.md")}
    folders = {path.parent.resolve() for path in project_files()
               if path.parent.parent == ROOT / "examples"}
    assert folders and folders <= listed


def test_the_header_guide_names_headers_that_exist():
    named = set(re.findall(r"\w+\.hpp", (ROOT / "lib/docs/cpp/cpp-reference.md").read_text()))
    assert named and named <= {path.name for path in (ROOT / "include/shardbus").iterdir()}


def test_broken_links_are_found(tmp_path):
    page = tmp_path / "a.md"
    page.write_text("# 1.2 A `b`\n# C\n# C\n```\n# code\n[x](fenced)\n```\n`[x](inline)`\n"
                    "[x](#12-a-b) [x](a.md#c-1) [x](https://example.org)\n"
                    "[x](b.md) [x](#code) [x](..)\n[x]: c.md\n")
    assert list(broken_links(page, tmp_path)) == ["b.md", "#code", "..", "c.md"]


def test_outside_citations_are_found():
    text = "README.md, a shared library, `../shared` and ABSENT.md"
    assert outside_citations(text) == ["../shared", "ABSENT.md"]
