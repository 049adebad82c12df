"""Queries of views."""

import json

import pytest
from served import Served, refusal

SHOWS = {"rock": {"free": 0, "sold_out": True, "city": "New York"},
         "jazz": {"free": 5, "sold_out": False, "city": "12"},
         "%ff": {"free": 2**53 + 1, "sold_out": False, "city": "a=b"}}
BINARY = {"$bin": "ff"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('views')}/data.db"
    with Served(store=store) as served, served.worker("shows.py"):
        for name, fields in SHOWS.items():
            assert served.post(f"show/{name}/put", json.dumps({"fields": fields})).status == 200
        yield served


def rows(node, query):
    after = ""
    while after is not None:
        page = node.get(f"show?{query}&after={after}").json
        yield from page["rows"]
        after = page["next"]


def test_rows_have_the_id_and_the_view(node):
    assert list(rows(node, "where=sold_out=true")) == [{"id": "rock", "view": SHOWS["rock"]}]


@pytest.mark.parametrize("query, ids", [
    ("where=city=New+York", ["rock"]), ("where=city=%2212%22", ["jazz"]),
    ("where=city=a=b", [BINARY]), ("where=free%3E0&where=free+%3C=+5", ["jazz"]),
    (f"where=free={2**53 + 1}", [BINARY]), (f"where=free={2**53}", []),
    ("order_by=free&descending&limit=1", [BINARY, "jazz", "rock"]),
    ("where=free!=5&order_by=free&descending=false", ["rock", BINARY])])
def test_filters_order_and_paging(node, query, ids):
    assert [row["id"] for row in rows(node, query)] == ids


@pytest.mark.parametrize("query", ["where=free", "where=free==5", "limit=0", "limit=1&limit=2",
                                   "after=xyz", "sold_out=true", "descending=maybe",
                                   f"where=free={2**64}", "where=city=%ff"])
def test_a_mistake_is_named(node, query):
    response = node.get("show?" + query)
    assert refusal(response) == (400, "invalid_argument")
    assert response.json["detail"].startswith(query.partition("=")[0])


def test_an_unknown_type_is_not_found(node):
    assert refusal(node.get("shwo")) == (404, "no_such_type")
