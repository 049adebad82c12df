"""An error that arises after a handler started says that the effect may exist."""

import msgpack
import pytest
import shardbus
from fake_broker import FakeBroker


class Unprintable(Exception):
    def __str__(self):
        raise ValueError


@shardbus.host("failing")
class Failing:
    def __init__(self, ctx):
        self.missing = ctx.entity("missing", "x")

    def oversized_port_reply(self, reply: shardbus.ReplyPort):
        reply.send(bytes(2_000_000))

    def unencodable(self):
        return 1 << 70

    def undecodable(self):
        return tuple.__new__(msgpack.ExtType, (-1, b"x"))  # a timestamp of one byte

    def oversized_text(self):
        raise ValueError("\u20ac\ud800" * 2000)

    def unprintable(self):
        raise Unprintable

    def nested(self):
        self.missing.ask("get")

    def nested_to_port(self, reply: shardbus.ReplyPort):
        self.missing.ask_future("get").add_done_callback(lambda done: reply.fail(done.exception()))

    def nested_as_refusal(self):
        try:
            self.missing.tell("set", bytes(2_000_000))
        except shardbus.TooLarge as error:
            raise shardbus.Refusal(error) from None

    def without_code(self):
        raise shardbus.Refusal(shardbus.ShardbusError("no code"))

    def foreign_to_port(self, reply: shardbus.ReplyPort):
        reply.fail(KeyError("key"))

    def refuse(self, reply: shardbus.ReplyPort):
        reply.fail(shardbus.NotAuthorised("not you"))


@pytest.fixture(name="entity", scope="module")
def fixture_entity():
    with FakeBroker() as broker, shardbus.Worker(broker.address, [Failing]):
        with shardbus.connect(broker.address) as bus:
            yield bus.entity("failing", "f")


@pytest.mark.parametrize("method, text", [
    ("oversized_port_reply", "handler_failed.*2000005 bytes.*1044480"),
    ("unencodable", "handler_failed: OverflowError"),
    ("undecodable", "decode_failed"),
    ("oversized_text", "handler_failed: ValueError"),
    ("unprintable", "handler_failed: Unprintable"),
    ("nested", "handler_failed: NoSuchType"),
    ("nested_to_port", "handler_failed: NoSuchType"),
    ("nested_as_refusal", "handler_failed: TooLarge"),
    ("without_code", "handler_failed.*no code"),
    ("foreign_to_port", "handler_failed: KeyError"),
])
def test_the_effect_may_exist(entity, method, text):
    with pytest.raises(shardbus.ShardbusError, match=text) as caught:
        entity.ask(method)
    assert caught.value.may_have_happened


def test_a_deliberate_refusal_keeps_its_code(entity):
    with pytest.raises(shardbus.NotAuthorised):
        entity.ask("refuse")
