"""Hosts entities: turns, their handlers, and durable state."""

from .worker import Context, ReplyPort, Worker, host

__all__ = ["Context", "ReplyPort", "Worker", "host"]
