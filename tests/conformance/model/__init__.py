"""The model-based test of the packages (README.md)."""
