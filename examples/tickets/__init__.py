"""A ticket shop on durable entities. README.md explains how to run it."""
