"""The test controls and the context's time, in each language that has a worker."""

import time

import pytest
from raw_peer import ask_or_raise
from runners import LANGUAGES, embeds_node
from scripts import Stage, step

DAY_MS = 86_400_000
NOW, GET = step("now"), step("get")
pytestmark = pytest.mark.parametrize("language", [one for one in LANGUAGES if not embeds_node(one)])


def control(stage, method, payload=None):
    return ask_or_raise(stage.node.address, "$node", "", method, payload)


def test_a_reminder_fires_after_a_crash_and_a_day(runners, language):
    with Stage(runners, "--testing", "--testing-recover=true", "--client-credit", "16") as stage:
        stored, plain, sink = (stage.entity(language, kind) for kind in ("events", "none", "none"))
        start = stored.ask(step("add", amount=5), NOW)
        assert start == control(stage, "test_now")
        sink.ask(step("add", amount=1000))
        tells = [sink.nested(step("add", amount=1), do="tell")] * 40  # more than its credit
        stored.ask(step("reminder", "r", ms=DAY_MS, steps=[plain.nested(*tells, do="tell")]))
        if language in ("go", "java"):
            runners[language].call("crash_and_advance", client=stage.label, timeout_ms=60_000)
        else:
            control(stage, "test_crash")
            control(stage, "test_advance", {"ms": DAY_MS})
        assert (sink.ask(GET), stored.ask(GET), plain.ask(NOW)) == (40, 5, start + DAY_MS)


def test_the_clock_can_start_in_the_past(runners, language):
    with Stage(runners, "--testing", "--builtin-types=false") as stage:
        with pytest.raises(Exception, match="1970 to 2159"):
            control(stage, "test_start_at", {"ms": -1})
        assert control(stage, "test_start_at", {"ms": DAY_MS}) == DAY_MS
        assert stage.entity(language).ask(NOW) == DAY_MS
        with pytest.raises(Exception, match="before hosting a type"):
            control(stage, "test_start_at", {"ms": 0})


def test_any_other_node_has_the_wall_clock_and_no_controls(runners, language):
    with Stage(runners) as stage:
        assert time.time() - 1 < stage.entity(language).ask(NOW) / 1000 < time.time() + 1
        with pytest.raises(Exception, match="started with --testing"):
            control(stage, "test_crash")
