"""Notices changes of source files. Polling also works on the shared folders of containers."""

from __future__ import annotations

import glob
import os
import time

Stamp = tuple[int, ...]
_QUIET_SECONDS = 0.1


def stamp(path: str) -> Stamp:
    """Returns what differs after a write or a rename, and nothing for a missing file."""
    try:
        status = os.stat(path)
    except OSError:
        return ()
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


class Sources:
    """The files that one attempt to load the application has read."""

    def __init__(self, main: str) -> None:
        self._files: dict[str, Stamp] = {}
        self._folders: dict[str, set[str]] = {}
        self.add(main, stamp(main))

    def add(self, path: str, when_read: Stamp) -> None:
        self._files.setdefault(path, when_read)
        if (folder := os.path.dirname(path)) not in self._folders:
            self._folders[folder] = _modules(folder)

    def changed(self) -> bool:
        return self._stamps() != self._files

    def gained_module(self) -> bool:
        """A new file may be the one that a failed import was looking for."""
        return any(_modules(folder) - known for folder, known in self._folders.items())

    def wait_until_quiet(self) -> None:
        """Editors and git save in several steps."""
        before = None
        while before != (before := self._stamps()):
            time.sleep(_QUIET_SECONDS)

    def _stamps(self) -> dict[str, Stamp]:
        return {path: stamp(path) for path in self._files}


def _modules(folder: str) -> set[str]:
    return {path for pattern in ("/*.py", "/*/*.py")
            for path in glob.glob(glob.escape(folder) + pattern)}
