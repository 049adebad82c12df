"""The alert rules, their runbook and the dashboard, without a cluster."""

import pathlib
import re

import pytest
import yaml
from daemons import SOURCE
from shipped import DASHBOARD, FOLDER, PANELS, RULES, promtool

CASES = yaml.safe_load(pathlib.Path(__file__).with_name("alert_cases.yml").read_text())


def input_series(selector, values):
    name, _, labels = selector.rstrip("}").partition("{")
    node = "" if "node=" in labels else 'node="a",'
    return {"series": f'{name}{{cluster="shop",{node}{labels}}}',
            "values": values if isinstance(values, str) else f"{values}x60"}


def firing(alert, labels):
    labels = {"alertname": alert, "alertstate": "firing", "cluster": "shop",
              **RULES[alert]["labels"], **labels}
    pairs = ",".join(f'{name}="{value}"' for name, value in labels.items())
    return {"labels": f"ALERTS{{{pairs}}}", "value": 1}


def test_promtool_accepts_the_rules_and_the_configuration():
    promtool("check", "rules", "--lint-fatal", FOLDER / "alerts.yml")
    promtool("check", "config", FOLDER / "prometheus.yml")


@pytest.mark.parametrize("name", [
    pytest.param(name, marks=[] if name == "one hot key" else [pytest.mark.full])
    for name in CASES])
def test_exactly_the_expected_alerts_fire(name, tmp_path):
    case = CASES[name]
    check = {"expr": 'ALERTS{alertstate="firing"}', "eval_time": f"{case.get('at', 11)}m",
             "exp_samples": [firing(*alert) for alert in case["fires"].items()]}
    test = {"interval": "1m", "promql_expr_test": [check],
            "input_series": [input_series(*series) for series in case["series"].items()]}
    file = tmp_path / "test.yml"
    file.write_text(yaml.safe_dump({"rule_files": [str(FOLDER / "alerts.yml")], "tests": [test]}))
    promtool("test", "rules", file)


def test_every_alert_fires_in_some_case():
    assert {alert for case in CASES.values() for alert in case["fires"]} == set(RULES)


def test_every_alert_links_to_its_own_runbook_entry():
    runbook = (SOURCE / "lib/docs/recover/runbook.md").read_text()
    entries = dict(re.findall(r"^### (\w+)\n(\w+)", runbook, re.MULTILINE))
    assert list(entries) == list(RULES)
    for alert, rule in RULES.items():
        assert rule["annotations"]["runbook"] == f"lib/docs/recover/runbook.md#{alert.lower()}"
        assert entries[alert].lower() == rule["labels"]["severity"], alert


def test_the_dashboard_never_shows_the_busiest_without_the_mean():
    busiest = {title: " ".join(queries) for title, queries in PANELS.items()
               if "busiest" in (title + " ".join(queries)).lower()}
    assert len(busiest) >= 2
    assert [title for title, queries in busiest.items() if "mean_" not in queries] == []


def test_dashboard_panels_are_distinct_and_do_not_overlap():
    panels = DASHBOARD["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    assert len({panel["title"] for panel in panels}) == len(panels)
    cells = [(place["x"] + x, place["y"] + y) for place in (panel["gridPos"] for panel in panels)
             for x in range(place["w"]) for y in range(place["h"])]
    assert len(set(cells)) == len(cells) and max(cells)[0] < 24
