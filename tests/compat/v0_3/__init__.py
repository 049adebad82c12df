"""Programs written against shardbus 0.3.0. Frozen: see ../README.md."""
