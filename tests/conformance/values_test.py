"""What each language stores, every language recovers (lib/docs/entities/values.md)."""

import contextlib

import msgpack
import pytest
from player import typed
from postgres import Postgres
from processes import Site
from runners import LANGUAGES, Runner

SAMPLE = {
    "smallest": -2**63, "largest": 2**64 - 1, "ratio": 2.5, "whole": 2.0, "flag": True,
    "text": "größer", "blob": b"\x00\xff", "at": msgpack.Timestamp(1803925800, 123_000_000),
    "day": "2027-03-01", "wait": 90_500_000_000, "price": "12.50",
    "key": "123e4567-e89b-12d3-a456-426614174000", "stage": "PAID", "level": 2,
    "seats": ["A1", "B2"], "pair": [7, "x"], "lines": {3: {"qty": 7}}, "note": None, "coupon": "c",
    "payments": [{"$type": "Card", "last4": "4242"}, {"$type": "Cash", "amount": 5}],
}


class Hosts:
    """One broker and database, whose types one language hosts at a time."""

    def __init__(self, site, runners):
        self._site, self._runners, self._hosting = site, runners, None
        self._place = {"addresses": [site.addresses["a"]], "timeout_ms": 60000}
        # It passes any value on as it is.
        self._caller = runners["cpp"]
        self._caller.call("connect", client="c", **self._place)

    def ask(self, host, kind, entity, method, payload=None):
        if host != self._hosting:
            if self._hosting:
                self._runners[self._hosting].call("stop", worker="w")
            self._runners[host].call("host", worker="w", values=True, **self._place,
                                     **self._site.membership)
            self._hosting = host
        result = self._caller.call("ask", client="c", type=kind, id=entity, method=method,
                                   payload=msgpack.packb(payload).hex(), timeout_ms=60000,
                                   retry=True)
        return msgpack.unpackb(bytes.fromhex(result["value"]), strict_map_key=False)


@pytest.fixture(scope="module", name="hosts")
def fixture_hosts(tmp_path_factory):
    """Each language has written the entities that bear its name."""
    with contextlib.ExitStack() as stack:
        runners = {name: stack.enter_context(Runner(name)) for name in LANGUAGES}
        store = stack.enter_context(Postgres({"fsync": "off"})).url
        hosts = Hosts(stack.enter_context(Site(tmp_path_factory.mktemp("site"), store=store)),
                      runners)
        for writer in LANGUAGES:
            hosts.ask(writer, "showcase", writer, "fill")
            hosts.ask(writer, "account", writer, "deposit", 100)
            hosts.ask(writer, "account", writer, "withdraw", 30)
        yield hosts


@pytest.fixture(scope="module", name="reader", params=LANGUAGES)
def fixture_reader(request):
    return request.param


@pytest.mark.parametrize("writer", LANGUAGES, ids="from_{}".format)
def test_a_state_and_events_are_recovered(hosts, reader, writer):
    assert hosts.ask(reader, "showcase", writer, "check") == []
    assert typed(hosts.ask(reader, "showcase", writer, "get")) == typed(SAMPLE)
    assert hosts.ask(reader, "account", writer, "get") == 70


@pytest.mark.parametrize("time", [SAMPLE["at"], "2027-03-01T18:30:00.123Z"],
                         ids=["timestamp", "text"])
def test_a_payload_becomes_native_values(hosts, reader, time):
    entity = f"{reader} {time}"
    assert hosts.ask(reader, "showcase", entity, "check") != []
    hosts.ask(reader, "showcase", entity, "put", {**SAMPLE, "at": time})
    assert hosts.ask(reader, "showcase", entity, "check") == []


@pytest.mark.parametrize("zone", ["+01:00", "+01:00[Europe/Paris]"])
def test_a_zoned_time_is_kept_or_becomes_its_instant(hosts, reader, zone):
    text = f"2027-03-01T19:30:00{zone}"
    hosts.ask(reader, "showcase", reader + zone, "put", {**SAMPLE, "at": text})
    time = hosts.ask(reader, "showcase", reader + zone, "get")["at"]
    assert time in (text, msgpack.Timestamp(SAMPLE["at"].seconds))
