"""Finds the languages, and talks to a runner process (README.md)."""

import functools
import importlib.util
import itertools
import json
import pathlib
import subprocess
import threading
from concurrent.futures import Future

from daemons import environment

HERE = pathlib.Path(__file__).parent
LANGUAGES = sorted(path.parent.name for path in HERE.glob("*/language.py"))
PATIENCE = 90


@functools.cache
def language(name):
    spec = importlib.util.spec_from_file_location(f"{name}_language", HERE / name / "language.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def embeds_node(name):
    """Whether the language hosts in a node of its own, not in a worker."""
    return getattr(language(name), "EMBEDS_NODE", False)


def exclusion(name, script):
    """Returns why the script of that file name does not apply to the language, or None."""
    return getattr(language(name), "EXCLUDED", {}).get(script)


@functools.cache
def command_line(name):
    return [str(word) for word in language(name).build()]


class Runner:
    """One process. Without a `log` file its stderr is ours, which pytest shows after a failure."""

    def __init__(self, name, log=None):
        self.process = subprocess.Popen(command_line(name), stdin=subprocess.PIPE, stderr=log,
                                        stdout=subprocess.PIPE, encoding="utf-8", env=environment())
        self._numbers = itertools.count(1)
        self._results = {}
        self._events = []
        self._changed = threading.Condition()
        self._writing = threading.Lock()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def _read(self):
        try:
            for line in self.process.stdout:
                if not line.endswith("\n"):  # it was killed while writing
                    break
                message = json.loads(line)
                if "n" in message:
                    self._results.pop(message.pop("n")).set_result(message)
                    continue
                with self._changed:
                    self._events.append(message)
                    self._changed.notify_all()
        finally:
            for result in list(self._results.values()):
                result.set_result({"error": "runner", "text": "it ended, or broke the protocol"})

    def start(self, do, **fields):
        """Sends a command, and returns the future of its result."""
        number = next(self._numbers)
        self._results[number] = result = Future()
        with self._writing:
            self.process.stdin.write(json.dumps({"n": number, "do": do, **fields}) + "\n")
            self.process.stdin.flush()
        return result

    def call(self, do, patience=PATIENCE, **fields):
        """Returns the result of a command that has to succeed."""
        result = self.start(do, **fields).result(patience)
        assert "error" not in result, f"{do}: {result}"
        return result

    def take_event(self, patience=PATIENCE, **fields):
        """Waits for an event with these fields, and removes and returns it."""
        def find():
            return next((event for event in self._events if fields.items() <= event.items()), None)

        with self._changed:
            assert self._changed.wait_for(find, patience), f"no {fields} in {self._events[-20:]}"
            return self._events.pop(self._events.index(find()))

    def count_events(self, **fields):
        with self._changed:
            return sum(fields.items() <= event.items() for event in self._events)

    def forget_events(self):
        with self._changed:
            self._events.clear()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self._reader.join()
        self.process.stdout.close()
        self.process.stdin.close()
