"""The script that measures growth: one short run, and what it makes of its figures."""

import importlib.machinery
import importlib.util
import json
import os
import pathlib
import sys
import xml.etree.ElementTree as xml

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

from plot import Line, Panel, draw  # noqa: E402  (found by the line above)
from sweeps import FIGURES, SWEEPS, bends, commands  # noqa: E402

SVG = "{http://www.w3.org/2000/svg}"


def load_run():
    loader = importlib.machinery.SourceFileLoader("growth_run", str(HERE / "run"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    loader.exec_module(module)
    return module


def points(**figures):
    """Points at 1, 2, 4, ... with what is given, and else figures that do not change."""
    count = len(next(iter(figures.values())))
    still = {figure.key: [100] * count for figure in FIGURES}
    return [{"value": 2**i, "result": {key: values[i] for key, values in (still | figures).items()}}
            for i in range(count)]


def test_bends_are_where_a_figure_gets_worse():
    assert not list(bends(points(asks_per_s=[10, 100, 90], cpu_us_per_ask=[9, 2, 2])))
    assert list(bends(points(asks_per_s=[100, 200, 50]))) == ["asks per second: 200 at 2, 50 at 4"]
    assert list(bends(points(cpu_us_per_ask=[1, 2, 2]))) == ["CPU per ask, us: 1 at 1, 2 at 2"]
    assert not list(bends(points(p99_us=[100, 200, 400]))), "as much more is in flight"
    assert len(list(bends(points(p99_us=[100, 200, 1000])))) == 1


def test_every_value_has_a_command():
    for sweep in SWEEPS.values():
        for value, command in commands(sweep, "inprocess", 3):
            assert command[command.index(sweep.option) + 1] == str(value)
            assert int(command[command.index("--asks") + 1]) >= 5000


@pytest.mark.parametrize("values", [[3, 3], [0.5, 900_000], [45.1, 48.2]])
def test_a_plot_keeps_its_words_apart_and_within_the_page(values):
    lines = [Line("one", list(zip((1, 4096), values))), Line("two", [(64, values[0])])]
    page = xml.fromstring(draw("A & B", [Panel("rate", "in flight", lines)] * 4))
    assert len(page.findall(f".//{SVG}circle")) == 4 * 3
    for panel in page.findall(f"{SVG}g"):
        rows = {}
        for word in panel.findall(f"{SVG}text"):
            width = 0.62 * float(word.get("font-size")) * len(word.text)
            before = {"middle": width / 2, "end": width}[word.get("text-anchor")]
            left = float(word.get("x")) - before
            assert 0 <= left and left + width <= 475, word.text
            rows.setdefault(word.get("y"), []).append((left, left + width))
        assert len(rows) >= 4, "a title, an axis, and numbers"
        for row in rows.values():
            row.sort()
            assert all(end <= begin for (_, end), (begin, _) in zip(row, row[1:]))


@pytest.mark.full
def test_a_run_writes_figures_and_plots(tmp_path, monkeypatch, capsys):
    run = load_run()
    monkeypatch.setitem(SWEEPS, "nodes", SWEEPS["nodes"]._replace(values=(1, 2)))
    program = pathlib.Path(os.environ["SHARDBUS_BIN_DIR"]) / "shardbusctl"
    arguments = ["run", "nodes", "--rounds", "1", "--out", str(tmp_path), "--program", str(program)]
    monkeypatch.setattr(sys, "argv", arguments)
    run.main()
    found = json.loads((tmp_path / "growth.json").read_text())
    for layout in ("inprocess", "processes"):
        assert [point["value"] for point in found["sweeps"]["nodes"][layout]] == [1, 2]
        assert all(point["result"]["asks_per_s"] > 0 for point in found["sweeps"]["nodes"][layout])
    xml.fromstring((tmp_path / "nodes.svg").read_text())
    rows = (tmp_path / "growth.md").read_text().splitlines()
    assert [row.split(" | ")[:2] for row in rows if row[2:3].isdigit()] == [
        ["| 1", "inprocess"], ["| 2", "inprocess"], ["| 1", "processes"], ["| 2", "processes"]]
    assert "written:" in capsys.readouterr().out
