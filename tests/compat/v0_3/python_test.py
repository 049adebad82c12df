"""What the Python package of shardbus 0.3.0 added."""

import queue
from datetime import timedelta
from decimal import Decimal

import pytest
import shardbus
from shardbus.testing import Cluster
from v0_1.harness import PATIENCE, SHARDBUSD

from .entities import Show


@pytest.fixture
def notes():
    return queue.Queue()


@pytest.fixture
def kit(notes, monkeypatch):
    monkeypatch.setenv("SHARDBUS_BIN_DIR", str(SHARDBUSD.parent))
    with Cluster([Show], arguments={Show: {"notify": notes.put}}, timeout=PATIENCE) as cluster:
        yield cluster


@pytest.fixture
def rock(kit):
    return kit.entity(Show, "rock").with_options(timeout=PATIENCE)


def test_typed_calls_rejections_watches_and_queries(kit, rock):
    with rock.watch("sold") as watch:
        assert next(iter(watch)) == 0
        assert rock.call.sell("a1") == Decimal("12.50")
        assert watch.next(PATIENCE) == 1
    with pytest.raises(shardbus.Rejected) as caught:
        rock.call.sell("a1")
    error = caught.value
    assert (error.code, error.reason, error.details) == (44, "seat_taken", {"seat": "a1"})
    with pytest.raises(shardbus.DecodeFailed):
        rock.ask("sell", 5, PATIENCE)
    rows = kit.client.query("show", where=[("sold", ">=", 1)], order_by="sold", descending=True)
    assert [(row.id, row.view) for row in rows] == [("rock", {"sold": 1})]
    assert list(kit.client.stored_ids("show")) == ["rock"]


def test_the_clock_redelivery_and_dead_letters(kit, rock, notes):
    rock.call.sell("a1", Decimal("1.0"))
    rock.call.open()
    kit.crash()
    due = kit.now + timedelta(days=1)
    kit.advance(timedelta(days=2))
    state = rock.call.get()
    assert (dict(state.seats), state.closed, state.given_up) == ({"a1": 1}, due, "bank charge 5")
    first, second = notes.queue
    assert first == second and first[0] == "rock"
    assert [letter.method for letter in kit.dead_letters()] == ["charge"]


def test_cancellation(rock, notes):
    report = rock.ask_future("report", timeout=PATIENCE)
    assert notes.get(timeout=PATIENCE) == "started"
    report.cancel()
    assert notes.get(timeout=PATIENCE) is True
