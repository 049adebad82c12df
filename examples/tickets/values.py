"""Reads and converts prices and times."""

from datetime import UTC, datetime
from decimal import Decimal, InvalidOperation

CENT = Decimal("0.01")


def money(text: str) -> Decimal:
    try:
        price = Decimal(text)
        if price > 0 and price % CENT == 0:
            return price.quantize(CENT)
    except InvalidOperation:
        pass
    raise ValueError(f"{text!r} is not a price such as 49.50")


def cents(amount: Decimal) -> int:
    return int(amount / CENT)


def time(text: str) -> datetime:
    """Reads an ISO 8601 time. One without an offset is local time."""
    return datetime.fromisoformat(text).astimezone(UTC)
