"""Calls to entities and to the control API."""

from .client import AsyncClient, Client, connect, connect_async
from .entity import AsyncEntity, Entity

__all__ = ["AsyncClient", "AsyncEntity", "Client", "Entity", "connect", "connect_async"]
