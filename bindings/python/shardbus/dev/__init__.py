"""`python -m shardbus dev`: a private broker, and a worker that follows the source files."""
