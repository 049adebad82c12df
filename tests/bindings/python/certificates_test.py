"""Certificates are checked when a client or worker is made, and no secret is shown."""

import os
import pathlib
import traceback

import pytest
import shardbus
from daemons import free_port
from keyed import make_key
from shardbus.session.credentials import credentials

NOWHERE = f"tcp://127.0.0.1:{free_port()}"  # nothing is sent: every constructor here fails


@shardbus.host("thing")
class Thing:
    def __init__(self, ctx):
        pass


@pytest.fixture(name="own")
def fixture_own(tmp_path):
    return make_key(tmp_path, "own")


@pytest.fixture(name="node")
def fixture_node(tmp_path):
    return make_key(tmp_path, "node")


def refusal(client_key, server_key, *secrets):
    keys = {"client_key": client_key, "server_key": server_key}
    texts = set()
    for make in (lambda: shardbus.connect(NOWHERE, **keys),
                 lambda: shardbus.AsyncClient(NOWHERE, **keys),
                 lambda: shardbus.Worker(NOWHERE, [Thing], **keys)):
        with pytest.raises(shardbus.InvalidArgument) as raised:
            make()
        shown = "".join(traceback.format_exception(raised.value)) + repr(raised.value)
        assert not any(secret[5:30] in shown for secret in secrets)
        texts.add(raised.value.text)
    (text,) = texts
    return text


def replace(path, old, new):
    path = pathlib.Path(path)
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.parametrize("field", ["public", "secret", "server"])
@pytest.mark.parametrize(("damage", "fault"), [
    (lambda key: key[:39], "has 39 characters"), (lambda key: key + "a", "has 41 characters"),
    (lambda key: "", "has 0 characters"), (lambda key: "0" * 40, "is all zeros"),
    (lambda key: key[:39] + "~", "not valid Z85"), (lambda key: key[:38] + "é", "not valid Z85"),
    (lambda key: key[:35] + "#####", "not valid Z85")])
def test_bad_key_text_is_refused(own, node, field, damage, fault):
    path, key = {"public": (own.secret_file, own.public), "secret": (own.secret_file, own.secret),
                 "server": (node.public_file, node.public)}[field]
    replace(path, key, damage(key))
    text = refusal(own.secret_file, node.public_file, own.secret)
    assert fault in text and path in text


def test_a_mismatched_pair_is_refused(own, node):
    replace(own.secret_file, own.public, node.public)
    assert "does not match" in refusal(own.secret_file, node.public_file, own.secret)


def test_swapped_files_are_refused(own, node):
    assert "has no secret key" in refusal(node.public_file, own.secret_file, own.secret)
    assert "has a secret key" in refusal(own.secret_file, node.secret_file, node.secret)


def test_both_keys_or_neither(own, node):
    assert "server_key is missing" in refusal(own.secret_file, None)
    assert "client_key is missing" in refusal("", node.public_file)
    assert credentials(None, "") is None


def test_a_key_in_place_of_a_path_is_not_shown(own, node):
    assert "looks like a key" in refusal(own.secret, node.public_file, own.secret)
    assert "not the path" in refusal(own.secret.encode(), node.public_file, own.secret)
    content = pathlib.Path(own.secret_file).read_text()
    assert "looks like a key" in refusal(content, node.public_file, own.secret)


def test_what_is_no_certificate_is_refused(own, tmp_path):
    (tmp_path / "empty").mkdir()
    (tmp_path / "binary").write_bytes(bytes(range(256)))
    (tmp_path / "large").write_bytes(bytes(1 << 20))
    os.mkfifo(tmp_path / "pipe")
    for name, fault in {"absent": "cannot be read", "empty": "has no *.key", "large": "too large",
                        "binary": "not a ZeroMQ certificate", "pipe": "not a regular"}.items():
        assert fault in refusal(own.secret_file, tmp_path / name)


def test_other_spellings_of_the_format_are_read(own, node):
    pathlib.Path(own.secret_file).write_bytes(
        f"\ufeffmetadata\r\n    public-key = \"other\"\r\ncurve\r\n    secret-key='{own.secret}'"
        f"  # note\r\n    public-key = {own.public}\r\n".encode())
    assert credentials(own.secret_file, node.public_file).public_key == own.public


def test_no_repr_has_the_secret(own, node):
    worker = shardbus.Worker(NOWHERE, [Thing], client_key=own.secret_file,
                             server_key=node.public_file)
    settings = worker.link.session.settings
    shown = repr(settings) + repr(vars(settings.credentials))
    assert own.secret_file in shown and own.secret not in shown


def test_a_secret_that_all_can_read_is_reported(own, node, caplog):
    credentials(own.secret_file, node.public_file)
    assert not caplog.text
    os.chmod(own.secret_file, 0o644)
    credentials(own.secret_file, node.public_file)
    assert "readable by all users" in caplog.text
