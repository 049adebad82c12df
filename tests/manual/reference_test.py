"""bin/reference shows the comments of the public headers, each with what it describes."""

import html
import re
import subprocess

import pytest
from daemons import SOURCE

INCLUDE = SOURCE / "include/shardbus"
HIDDEN = re.compile(r"^namespace ((?:shardbus::)?detail|msgpack) \{.*?// namespace \1"
                    r"|^ private:.*?^};", re.S | re.M)


def letters(text):
    return re.sub(r"[\s`]", "", text)


def text_of(markup):
    return letters(html.unescape(re.sub("<[^>]*>", "", markup)))


@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    """Leaves out the listings of the source, which have every comment anyway."""
    folder = tmp_path_factory.mktemp("reference")
    done = subprocess.run([SOURCE / "bin/reference", "a folder"], cwd=folder, capture_output=True,
                          text=True, check=False)
    assert (done.returncode, done.stderr, done.stdout) == (0, "", f"{folder}/a folder/index.html\n")
    return [page.read_text() for page in folder.glob("*/*.html") if "_source" not in page.name]


def test_every_public_comment_appears(pages):
    headers = [path.read_text() for path in (*INCLUDE.glob("*.hpp"), *INCLUDE.glob("c/*.h"))]
    public = "".join(HIDDEN.sub("", header) for header in headers if "A detail of" not in header)
    comments = re.findall(r"// (?!namespace|NOLINT|IWYU|---)(?:- )?(.*)", public)
    assert len(comments) > 1000
    shown = text_of("".join(pages))
    assert [comment for comment in comments if letters(comment) not in shown] == []


@pytest.mark.parametrize("passage", [
    "start (NodeOptions options) Binds the addresses",
    "shard_count = 256 1..65536",
    "hear each other again strict it starts no handler",
    "mailbox_full the entity's mailbox is full",
    "shardbus_errc_timeout no reply came"])
def test_a_comment_follows_its_name(pages, passage):
    assert any(letters(passage) in text_of(page) for page in pages)
