"""Programs written against shardbus 0.2.0. Frozen: see ../README.md."""
