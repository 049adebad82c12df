"""The shop's OpenAPI document, in a validator, a generator of clients and a fuzzer."""

import json
import subprocess
import sys
import urllib.request

import pypi
import pytest
from buyers import PRICES
from daemons import SOURCE, Process, environment
from ports import free_port
from provider import Provider
from shop import STARTS, Shop

pytestmark = pytest.mark.full
TOOLS = ("openapi-spec-validator==0.9.0", "schemathesis==4.32.5")
PACKAGES = ("openapi-typescript@7.13.0", "openapi-fetch@0.17.0", "typescript@5.9.3")
CLIENT = """
import createClient from "openapi-fetch";
import type { paths } from "./shop.js";

const shop = createClient<paths>({ baseUrl: "URL" });
const chosen = await shop.POST("/v1/cart/{id}/choose", {
  params: { path: { id: "ann" }, header: { "Idempotency-Key": "one" } },
  body: { show: "hamlet", seats: ["SEAT"] } });
const taken = await shop.POST("/v1/cart/{id}/choose", {
  params: { path: { id: "bob" } }, body: { show: "hamlet", seats: ["SEAT"] } });
const seats = await shop.GET("/v1/show/{id}/map", { params: { path: { id: "hamlet" } } });
const shows = await shop.GET("/v1/show", { params: { query: { where: ["seats>0"] } } });
const revenue: string | undefined = shows.data?.rows[0]?.view.revenue;
const params = { path: { id: "" } };
// @ts-expect-error: the seats are a list
const wrong = () => shop.POST("/v1/cart/{id}/choose", { params, body: { show: "", seats: 1 } });
console.log(JSON.stringify(
  [chosen.response.status, taken.error?.code, seats.data?.length, revenue]));
"""


@pytest.fixture(name="gateway")
def fixture_gateway(tmp_path):
    """Saves the document as shop.json, and gives the gateway's URL."""
    address = f"127.0.0.1:{free_port()}"
    with Provider(seed=0) as provider, Shop(f"sqlite:{tmp_path}/db", provider, tmp_path) as shop:
        node = shop.add("a", "--gateway-listen", address)
        shop.join()
        shop.office.open_show("hamlet", STARTS, PRICES, 3600)
        with Process(sys.executable, SOURCE / "tests/gateway/kinds.py", node.address,
                     env=environment(PYTHONPATH=str(SOURCE / "bindings/python"))) as kinds:
            kinds.line()
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://{address}/v1/$openapi") as response:
                (tmp_path / "shop.json").write_bytes(response.read())
            yield f"http://{address}"


def run(folder, *command, **variables):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False,
                          env=environment(no_proxy="127.0.0.1", **variables))
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_document_is_valid_and_no_response_breaks_it(gateway, tmp_path):
    tools = pypi.install(*TOOLS)
    run(tmp_path, sys.executable, "-m", "openapi_spec_validator", "shop.json", PYTHONPATH=tools)
    checks = "status_code_conformance,content_type_conformance,response_schema_conformance"
    print(run(tmp_path, sys.executable, "-c", "from schemathesis.cli import schemathesis as s; s()",
              "run", "shop.json", "--url", gateway, "--checks", checks, "--max-examples", "25",
              "--phases", "examples,fuzzing", "--seed", "62", "--suppress-health-check", "all",
              "--include-path-regex", "^/v1/(show|cart|order|kinds)", PYTHONPATH=tools))


def test_a_generated_client_calls_the_shop(gateway, tmp_path):
    seat = next(iter(PRICES))
    (tmp_path / "package.json").write_text('{"type": "module"}')
    (tmp_path / "client.ts").write_text(CLIENT.replace("URL", gateway).replace("SEAT", seat))
    subprocess.run(["npm", "install", "--ignore-scripts", "--no-audit", "--silent", *PACKAGES],
                   cwd=tmp_path, check=True)
    run(tmp_path, "node_modules/.bin/openapi-typescript", "shop.json", "-o", "shop.d.ts")
    run(tmp_path, "node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--module", "nodenext",
        "--target", "es2022", "client.ts")
    assert json.loads(run(tmp_path, "node", "client.js")) == [
        200, "rejected", len(PRICES), "0.00"]
