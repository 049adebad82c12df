"""A secured, durable broker, and the comparison of JSON output with fields.txt."""

import base64
import contextlib
import json
import os
import pathlib
import re
import time
import urllib.error
import urllib.request

from v0_1.harness import BIN, PATIENCE, run, start_broker, wait_until

HERE = pathlib.Path(__file__).resolve().parent
CTL = BIN / "shardbusctl"
# A busy machine must not cost a broker its leases or its membership.
PATIENT = ("--lease-time", "60s", "--store-timeout", "60s", "--failure-timeout", "60s",
           "--handoff-timeout", "60s")
HTTP = ("--http-listen", "127.0.0.1:0", "--log-format", "json")
ACCESS = """version = 1
nodes = []

[clients.admin]
keys = ["{admin}"]
admin = true
call = {{ "*" = ["*"] }}
host = ["*"]

[clients.guest]
keys = ["{guest}"]
call = {{ counter = ["get"] }}
monitor = true
rate = 1000
"""


def offline(*words, code=0, **options):
    """Returns the result, or the error, of a shardbusctl command that is given no node."""
    done = run(CTL, "--json", *words, code=code, **options)
    return json.loads(done.stderr.splitlines()[-1] if code else done.stdout)


def log_of(broker):
    return [json.loads(line) for line in broker.log.read_text().split("\n")[:-1]]


def get(broker, path, authorization=None, method="GET"):
    """Returns the status, media type and body of an HTTP request to a broker."""
    started = wait_until(lambda: [line for line in log_of(broker)
                                  if line["event"] == "http.started"], "the HTTP endpoint")
    url = re.search(r"http://127\.0\.0\.1:\d+", started[0]["text"])[0]
    headers = {"Authorization": authorization} if authorization else {}
    request = urllib.request.Request(url + path, headers=headers, method=method)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        response = opener.open(request, timeout=PATIENCE)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return response.status, response.headers.get_content_type(), response.read().decode()


class Secured:
    """The files of a broker with keys and a SQLite store. `started` runs it."""

    def __init__(self, folder):
        self.folder = folder
        self.store = f"sqlite:{folder}/data.db"
        self.generated = offline("keygen", "--cluster", folder)
        self.guest = offline("keygen", folder / "guest")
        (folder / "access.toml").write_text(ACCESS.format(
            admin=self.generated["admin"]["public_key"], guest=self.guest["public_key"]))
        token = (folder / "http.token").read_text().strip()
        self.bearer = f"Bearer {token}"
        self.basic = "Basic " + base64.b64encode(f"anybody:{token}".encode()).decode()

    def keys(self, client="admin"):
        return {"client_key": str(self.folder / f"{client}.key_secret"),
                "server_key": str(self.folder / "node.key")}

    def variables(self, client="admin"):
        return {f"SHARDBUS_{name.upper()}": path for name, path in self.keys(client).items()}

    def ctl(self, *words, client="admin", **options):
        return self.broker.ctl(*words, env=self.variables(client), **options)

    @contextlib.contextmanager
    def started(self, *flags):
        with start_broker(
                "a", *PATIENT, *HTTP, "--store", self.store, "--builtin-persistence", "events",
                "--node-key", self.folder / "node.key_secret", "--require-auth", "true",
                "--access-file", self.folder / "access.toml",
                "--http-token-file", self.folder / "http.token",
                "--audit-log", self.folder / "audit.jsonl", *flags) as self.broker:
            self.address = self.broker.address
            self.ctl("wait", "--type", "counter")
            yield self


def fields_of(value, path=""):
    """Yields the path of each field, alone and with its type. A null has no type."""
    yield path
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from fields_of(inner, f"{path}.{key}")
    elif isinstance(value, list):
        yield f"{path}:list"
        for index, inner in enumerate(value):
            # An array of plain values, or one with mixed contents, is a row with fixed columns.
            is_row = len({type(one) for one in value}) > 1
            yield from fields_of(inner, f"{path}[{index if is_row else ''}]")
    elif value is not None:
        yield f"{path}:" + {bool: "bool", str: "text", int: "number", float: "number"}[type(value)]


def check_fields(label, value):
    """Checks that a JSON value has the fields that fields.txt lists under the label.

    `value` may be a function, which is then called until its result has them all.
    """
    blocks = re.split(r"(?m)^(\S.*)$", (HERE / "fields.txt").read_text())
    frozen = dict(zip(blocks[1::2], map(str.split, blocks[2::2]), strict=True))
    deadline = time.monotonic() + PATIENCE
    while True:
        result = value() if callable(value) else value
        if label not in frozen:
            with open(os.environ["COMPAT_RECORD"], "a") as record:
                print(json.dumps([label, sorted(set(fields_of(result)))]), file=record)
            return result
        missing = sorted(set(frozen[label]) - set(fields_of(result)))
        if not missing:
            return result
        assert callable(value) and time.monotonic() < deadline, f"{label} lacks {missing}: {result}"
        time.sleep(0.1)
