"""Programs written against shardbus 0.1.0. Frozen: see ../README.md."""
