"""Listings of public names, and the rule by which a later listing must contain an earlier one.

A listing maps each name to facts about it, such as the position or default of a parameter. A later
release may add names and facts. A fact that starts with "!" is something that users must supply,
such as a required parameter, so the reverse applies: it may disappear, but not appear.
"""

import pathlib

SEPARATOR = " | "


def write(path, listing, known=()):
    """Leaves out the `known` lines, which an earlier release has frozen."""
    lines = (SEPARATOR.join([name, *dict.fromkeys(listing[name])]) for name in sorted(listing))
    path.write_text("".join(f"{line}\n" for line in lines if line not in known))


def breaches(path, listing):
    """Returns what would break a program that was written against the listing in the file."""
    found = []
    for line in path.read_text().splitlines():
        name, *facts = line.split(SEPARATOR)
        if name not in listing:
            found.append(f"{name} is gone")
            continue
        found += [f"{name} has lost {fact}" for fact in facts
                  if not fact.startswith("!") and fact not in listing[name]]
        found += [f"{name} now requires {fact[1:]}" for fact in listing[name]
                  if fact.startswith("!") and fact not in facts]
    return found


def check(file, listing):
    """Compares the listing with the file of that name in each frozen release."""
    paths = sorted(pathlib.Path(__file__).parent.glob(f"v[0-9]*/{file}"))
    found = [f"{path.parent.name}: {one}" for path in paths for one in breaches(path, listing)]
    assert paths and not found, "\n".join(found)
