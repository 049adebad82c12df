"""Calls to the payment service. They block, and are safe to repeat with the same key."""

import json
from contextlib import closing
from decimal import Decimal
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException

from . import settings
from .values import cents


class Declined(Exception):
    """The card was not charged."""


class Pending(Exception):
    """The service will report the payment to the webhook."""


class Conflict(Exception):
    """The key was already used for another amount. This request had no effect."""


class NoAnswer(Exception):
    """The request may or may not have taken effect. Repeat it with the same key."""


def charge(key: str, order: str, card: str, amount: Decimal) -> int:
    """Returns the id of the charge."""
    return _post("/charges", key, {"reference": order, "card": card, "amount": cents(amount)})


def refund(key: str, charge_id: int) -> None:
    _post("/refunds", key, {"charge": charge_id})


def _post(path: str, key: str, request: dict[str, object]) -> int:
    headers = {"Content-Type": "application/json", "Idempotency-Key": key}
    try:
        with closing(HTTPConnection(settings.PAYMENTS, timeout=settings.PAYMENT_TIMEOUT)) as http:
            http.request("POST", path, json.dumps(request).encode(), headers)
            response = http.getresponse()
            if response.status == HTTPStatus.OK:
                return int(json.load(response)["id"])
    except (OSError, HTTPException, ValueError) as error:
        raise NoAnswer(error) from error
    if response.status == HTTPStatus.PAYMENT_REQUIRED:
        raise Declined
    if response.status == HTTPStatus.ACCEPTED:
        raise Pending
    if response.status == HTTPStatus.CONFLICT:
        raise Conflict
    raise NoAnswer(f"HTTP status {response.status}")
