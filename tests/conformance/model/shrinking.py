"""Reduces a history that fails to a short one that fails in the same way."""

import itertools


def _without_each(items):
    return [items[:index] + items[index + 1:] for index in range(len(items))]


def _smaller(history):
    options, actions = history
    lists = [actions[start:] for start in range(2, len(actions))] + _without_each(actions)
    for index, action in enumerate(actions):
        scripts = _without_each(action.script)
        if len(calls := [(first, *call.script) for first, call in action.calls()]) > 1:
            halves = calls[:len(calls) // 2], calls[len(calls) // 2:]
            scripts += [sum(fewer, ()) for fewer in (*halves, *_without_each(calls))]
        lists += [(*actions[:index], action._replace(script=script), *actions[index + 1:])
                  for script in scripts]
    candidates = [history._replace(actions=one) for one in lists]
    for name in sorted(options):
        candidates += [history._replace(options=fewer)
                       for fewer in (options - {name}, options & {name, "events", "releases"})]
    return [one for one in dict.fromkeys(candidates) if one.size < history.size and one.is_valid()]


def subject(failure):
    return getattr(failure, "subject", type(failure).__name__)


def shrink(failed, play):
    """Takes and returns a playback. `play` takes histories that have the same disruptions."""
    def cut(playback):
        return playback.history._replace(actions=playback.history.actions[:playback.played])

    while True:
        failed.history = cut(failed)
        ordered = sorted(_smaller(failed.history),
                         key=lambda one: (len(one.disruptions), one.disruptions))
        for _, group in itertools.groupby(ordered, lambda history: history.disruptions):
            if same := [one for one in play(list(group))
                        if subject(one.failure) == subject(failed.failure)]:
                failed = min(same, key=lambda one: cut(one).size)
                break
        else:
            return failed
