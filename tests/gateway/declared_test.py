"""What the gateway does with the description of a defined type."""

import json

import pytest
from served import EVENTS, Served, bearer, digest, refusal
from waiting import wait_until

TOKEN = "page-token-0123456789"


@pytest.fixture(scope="module")
def node():
    with Served() as served, served.worker("kinds.py"):
        yield served


def echo(node, text):
    return node.post("kinds/a/echo", '{"value": ' + text + "}")


@pytest.mark.parametrize("field, given, expected", [
    ("share", "100000000000000000000", 1e20), ("count", "5.0", 5), ("count", "-1e3", -1000),
    ("price", "12.5", "12.5"), ("price", "7", "7"), ("price", '"12.50"', "12.50"),
    ("sizes", '{"38": 1, "-2": 2.0}', {"$map": [[38, 1], [-2, 2]]}),
    ("at", '"2027-03-01T19:30:00Z"', "2027-03-01T19:30:00Z"), ("pair", '[1.0, "a"]', [1, "a"])])
def test_json_is_read_by_the_declared_types(node, field, given, expected):
    reply = echo(node, f'{{"{field}": {given}}}').json[field]
    assert (reply, type(reply)) == (expected, type(expected))


@pytest.mark.parametrize("field, given", [
    ("yes", '"false"'), ("yes", "0"), ("count", '"five"'), ("count", '"5"'), ("count", "5.5"),
    ("count", "100000000000000000000"), ("text", "5"), ("sizes", '{"007": 1}')])
def test_json_of_another_type_is_refused(node, field, given):
    response = echo(node, f'{{"{field}": {given}}}')
    assert response.status == 400 and field in response.json["detail"]


def test_an_undefined_type_never_gets_a_large_integer_as_a_float(node):
    response = node.post("echo/a/echo", "100000000000000000000")
    assert response.status == 400 and "64-bit" in response.json["detail"]


def test_a_stored_tell_is_read_alike(node):
    assert node.post("kinds/stored/put", '{"text": "", "count": 3.0}',
                     {"Prefer": "stored"}).status == 202
    wait_until(lambda: node.get("kinds/stored/get").json["count"] == 3)


def test_conditions_in_a_url(node):
    for name, text in (("q1", "1000"), ("q2", "1e+3"), ("q3", "war and peace")):
        assert node.post(f"kinds/{name}/put", json.dumps({"text": text, "count": 77})).status == 200

    def found(where):
        response = node.get("kinds?where=count=77&where=" + where.replace(" ", "+"))
        return [row["id"] for row in response.json["rows"]] if response.status == 200 else 400

    assert found("text=1000") == found("text starts_with 10") == ["q1"]
    assert found("text=war and peace") == found("text contains and") == ["q3"]
    assert found("text contains x!=y") == found("text=a%26%26b=1") == []
    assert found("text in [1000,%22a=b%22]") == ["q1"]
    assert found("count%3E=0 and count%3C99") == found("txt=a") == found("text=1e3") == 400


def test_an_exception_stays_in_the_log(node):
    for response in (node.post("kinds/a/fail"), node.get("kinds/a/fail", EVENTS)):
        assert refusal(response) == (500, "handler_failed") and "hunter2" not in response.text
        assert "hunter2" in node.wait_for_line("gateway.call_failed", response.json["error_id"])


def test_another_node_withholds_and_describes_a_type_in_memory():
    with (Served(store=None) as host, Served("--seeds", host.address, store=None) as other,
          host.worker("kinds.py", "scratch")):
        wait_until(lambda: other.post("scratch/a/fail").status == 500)
        assert "hunter2" not in other.post("scratch/a/fail").text
        assert "/v1/scratch/{id}/fail" in other.get("$openapi").json["paths"]


def test_any_type_can_have_its_exceptions_withheld():
    with Served("--gateway-withhold-errors=true") as node, node.worker():
        response = node.post("probe/a/fail")
        assert "error_id" in response.json and "stock" not in response.text


def test_the_document_has_only_what_the_caller_may_use(tmp_path):
    (tmp_path / "access.toml").write_text(
        f'version = 1\n[clients.page]\ntokens = ["{digest(TOKEN)}"]\n'
        'call = { kinds = ["get", "absent"], counter = ["add"] }\n')
    with (Served("--gateway-access-file", tmp_path / "access.toml") as node,
          node.worker("kinds.py")):
        assert node.get("$openapi").status == 401
        document = node.get("$openapi", bearer(TOKEN)).json
    assert {path: sorted(item) for path, item in document["paths"].items()} == {
        "/v1/kinds/{id}/get": ["get", "parameters", "post"],
        "/v1/counter/{id}/add": ["parameters", "post"]}
    assert set(document["components"]["schemas"]) == {"Problem", "kinds.Row"}
    assert document["security"] == [{"token": []}]
