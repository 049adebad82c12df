"""Each module lists the public names of one language or program; see ../names.py."""
