"""Read caches and split keys, built on the client."""
