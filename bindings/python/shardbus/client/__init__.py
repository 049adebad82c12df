"""Calls to entities and to the control API."""

from .client import AsyncClient, AsyncEntity, Client, Entity, connect, connect_async

__all__ = ["AsyncClient", "AsyncEntity", "Client", "Entity", "connect", "connect_async"]
