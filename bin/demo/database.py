"""For bin/quickstart: prints "ready URL", and runs a private PostgreSQL server until SIGTERM."""

import pathlib
import signal
import sys
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/support"))

from postgres import Postgres  # noqa: E402  (from the folder above)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    with Postgres() as server:
        # The URL is printed and appears in the process list, so the password stays in a file.
        passfile = server.folder / "passfile"
        passfile.touch(0o600)
        passfile.write_text(f"*:*:*:*:{server.password}\n")
        url = server.url.replace(f":{server.password}", "")
        print(f"ready {url}?passfile={urllib.parse.quote(str(passfile))}", flush=True)
        signal.pause()


if __name__ == "__main__":
    main()
