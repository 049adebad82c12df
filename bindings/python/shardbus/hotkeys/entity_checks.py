"""What the classes that call through an `Entity` need in order to behave as it does."""

from __future__ import annotations

from ..client.entity import AsyncEntity, Entity
from ..error_table import InvalidArgument


def checked_entity(entity: object) -> Entity:
    if not isinstance(entity, Entity):
        raise InvalidArgument(f"{entity!r} is not an entity; use bus.entity(type, id)")
    return entity


def follow_client(target: object, entity: Entity, *methods: str) -> None:
    """On an asyncio client, these methods are their awaitable forms."""
    if isinstance(entity, AsyncEntity):
        for method in methods:
            setattr(target, method, getattr(target, f"{method}_async"))
