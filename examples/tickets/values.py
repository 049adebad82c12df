"""Money and times in the forms that are stored, since a state cannot hold Decimal or datetime."""

from datetime import datetime, timezone
from decimal import Decimal, InvalidOperation

Money = int  # cents
Time = str  # ISO 8601 in UTC, so that the order of the texts is the order of the times


def money(text: str) -> Money:
    try:
        cents = Decimal(text) * 100
        if cents > 0 and cents % 1 == 0:
            return int(cents)
    except InvalidOperation:
        pass
    raise ValueError(f"{text!r} is not a price such as 49.50")


def format_money(amount: Money) -> str:
    return f"{Decimal(amount) / 100:.2f}"


def time(text: str) -> Time:
    """Reads an ISO 8601 time. One without an offset is local time."""
    return datetime.fromisoformat(text).astimezone(timezone.utc).isoformat(timespec="minutes")
