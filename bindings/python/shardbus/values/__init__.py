"""The value model of lib/docs/entities/values.md.

Each module imports only from those before it, and from the error table: hints, scalars, records,
variants, packing, readers, convert, compare, dict_style, trial, codec, states, events,
constants, shapes.
"""
