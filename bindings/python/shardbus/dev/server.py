"""Replaces the running release with a new one whenever its source changes."""

from __future__ import annotations

import argparse
import contextlib
import signal
import time

from ..broker import BrokerError
from .output import say, warn
from .release import POLL_SECONDS, Failed, Refused, Release
from .site import Site
from .sources import Sources

_SLOW_IMPORT_SECONDS = 10


class Server:
    def __init__(self, options: argparse.Namespace, site: Site) -> None:
        self._options = options
        self._site = site
        self._serving: Release | None = None
        self._has_served = False
        self._suggested = ""

    def run(self) -> None:
        """Raises Failed if the first code that it loads cannot run."""
        while True:
            release = Release(str(self._options.file), self._site.broker.address)
            try:
                if (types := self._load(release)) is not None:
                    self._deploy(release)
                    self._announce(release, types)
            except Failed as error:
                if not self._has_served:
                    raise
                warn(f"{error}\nNot reloaded. " + ("The previous code keeps serving."
                     if self._serving else "Nothing is served until you save a correction."))
            finally:
                if release is not self._serving:
                    release.kill()
            self._wait_for_change(release.sources, failed=release is not self._serving)
            release.sources.wait_until_quiet()

    def close(self) -> None:
        if self._serving:
            self._serving.stop()

    def _load(self, release: Release) -> str | None:
        """Returns the names of the types, or None if the source changed meanwhile."""
        release.send("load", self._options.file, self._options.use)
        slow = time.monotonic() + _SLOW_IMPORT_SECONDS
        while (types := release.poll()) is None and not release.sources.changed():
            if time.monotonic() > slow:
                slow = float("inf")
                warn(f"Still importing {self._options.file.name}. If it runs a worker or a server, "
                     'put that under `if __name__ == "__main__":`.')
        return types

    def _deploy(self, release: Release) -> None:
        """The new worker attaches first, so that no call fails and in-memory states move to it."""
        old = self._serving
        try:
            release.call("attach", self._site.broker.address)
        except Refused as refusal:
            if not self._has_served:
                raise
            cause = str(refusal).partition("; ")[0]  # its remedy is for a real cluster
            warn(f"Restarting the broker, which keeps only durable state: {cause}")
            self._attach_to_new_broker(release, old)
        self._serving = release
        if old:
            old.stop()

    def _attach_to_new_broker(self, release: Release, old: Release | None) -> None:
        if old:
            old.detach()
        self._site.restart()
        try:
            release.call("attach", self._site.broker.address)
        except Failed:
            if old:
                old.call("attach", self._site.broker.address)
            raise

    def _announce(self, release: Release, types: str) -> None:
        broker = self._site.broker
        if not self._has_served:
            say(f"Broker   {broker.address}")
            say(f"Console  {broker.http}/")
            say(f"Gateway  {broker.gateway}/")
            say(f"Data     {self._site.data}")
        try:
            for outcome in release.call("reindex", broker.address).splitlines():
                say(f"Views    {outcome}")
            line = release.call("suggest", broker.gateway)
        except Failed as error:
            warn(f"No call to suggest: {error}")
        else:
            if line and line != self._suggested:
                say(f"Try      {line}")
            self._suggested = line
        say(f"Reloaded {types}" if self._has_served else f"Serving  {types}")
        self._has_served = True

    def _wait_for_change(self, sources: Sources, failed: bool) -> None:
        """Also returns if the worker dies, so that it is started again."""
        while not (sources.changed() or (failed and sources.gained_module())):
            self._site.check()
            if self._serving is None:
                time.sleep(POLL_SECONDS)
                continue
            try:
                self._serving.poll()
            except Failed as error:
                warn(f"Starting again, because {error}.")
                self._serving.kill()
                self._serving = None
                time.sleep(1)  # it may die at every start
                return


def run(options: argparse.Namespace) -> int:
    """Returns the exit code. A second signal cuts the graceful stop short."""
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        with contextlib.closing(Site(options)) as site:
            with contextlib.closing(Server(options, site)) as server:
                server.run()
    except (BrokerError, Failed) as error:
        warn(str(error) if "\n" in str(error) else f"error: {error}")
        return 1
    except KeyboardInterrupt:
        pass
    return 0
