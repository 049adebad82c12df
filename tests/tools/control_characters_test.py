"""No id, value or argument reaches a terminal or a log with its control characters."""

import json

from daemons import Daemon, ctl, run_daemon

TEXT = "a\x9b2J\x85\x7f\x1b\u202eé€😀ě"


def is_harmless(text):
    return text.replace("\n", "").isprintable()


def test_output_and_the_json_log_escape_controls_and_keep_their_meaning():
    with Daemon("--log-format=json", "--store=memory", "--builtin-persistence=state") as daemon:
        node = daemon.ready().address
        ctl("ask", "kv", TEXT, "set", json.dumps({TEXT: [TEXT]}), node=node)
        for form in ((), ("--json",)):
            for words in (("ask", "kv", TEXT, "get"), ("state", "kv", TEXT),
                          ("entities", "kv", "--stored"), ("ask", "kv", "a", TEXT), (TEXT,)):
                done = ctl(*form, *words, node=node)
                output = done.stdout + done.stderr
                assert "2J" in output and is_harmless(output), words
        shown = ctl("ask", "kv", TEXT, "get", node=node).stdout
        assert json.loads(shown) == {TEXT: [TEXT]} and "é€😀ě" in shown
        ctl("tell", "kv", TEXT, TEXT, node=node)
        line = daemon.wait_for_line("2J")
        assert is_harmless(line) and TEXT in json.loads(line)["text"]


def test_arguments_are_escaped_even_if_they_are_not_utf8():
    for word in (TEXT, b"\x9b2J"):
        for done in (ctl("keys", word), run_daemon("--check-config", "--config", word)):
            assert "2J" in done.stderr and is_harmless(done.stderr)
