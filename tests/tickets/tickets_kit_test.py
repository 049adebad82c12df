"""The example's own tests, and proof that they find a wrong `load`."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest
import shardbus
from tickets import payments, shop_test
from tickets.cart import Cart
from tickets.order import Order, Status
from tickets.show import Show, ShowState


@pytest.mark.parametrize("name", [name for name in vars(shop_test) if name.startswith("test_")])
def test_the_example_passes(name):
    getattr(shop_test, name)()


@pytest.mark.parametrize("dropped", [None, *vars(ShowState())])
def test_a_load_that_drops_a_field_fails_the_first(monkeypatch, dropped):
    class HandwrittenShow(Show):
        def __init__(self, ctx):
            self.ctx, self.state = ctx, ShowState()

        def save(self) -> ShowState:
            return self.state

        def load(self, saved: ShowState):
            self.state = ShowState(**{key: one for key, one in vars(saved).items()
                                      if key != dropped})

    monkeypatch.setattr(shop_test, "Show", HandwrittenShow)
    with pytest.raises((AssertionError, shardbus.Rejected)) if dropped else nullcontext():
        shop_test.test_a_seat_is_held_for_15_minutes()


class ImpatientOrder(Order):
    @shardbus.redelivery(shardbus.Redelivery(3))
    async def charge(self):
        await super().charge()


@pytest.mark.parametrize(("order", "attempts"), [
    (ImpatientOrder, 3), pytest.param(Order, 2000, marks=pytest.mark.full)])
def test_an_order_needs_review_after_its_last_attempt(monkeypatch, order, attempts):
    monkeypatch.setattr(shop_test, "Order", order)
    charge = Mock(side_effect=payments.NoAnswer)
    with shop_test.shop(charge) as cluster:
        cluster.entity(Cart, "ann").call.checkout("card")
        cluster.advance(86_400)
        assert (shop_test.order(cluster), charge.call_count) == (Status.NEEDS_REVIEW, attempts)
        assert [letter.method for letter in cluster.dead_letters()] == ["charge"]
