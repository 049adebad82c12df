"""Compares the released packages with today's on generated programs."""
