"""Hosts entities: turns, their handlers, and durable state."""

from .hosting import define, host
from .worker import Context, ReplyPort, Worker

__all__ = ["Context", "ReplyPort", "Worker", "define", "host"]
