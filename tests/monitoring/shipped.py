"""The files of bin/monitoring, and promtool."""

import json
import subprocess

import yaml
from daemons import PATIENCE, SOURCE

FOLDER = SOURCE / "bin/monitoring"
ALERTS = yaml.safe_load((FOLDER / "alerts.yml").read_text())
RULES = {rule["alert"]: rule for group in ALERTS["groups"] for rule in group["rules"]}
DASHBOARD = json.loads((FOLDER / "dashboard.json").read_text())
PANELS = {panel["title"]: [target["expr"] for target in panel["targets"]]
          for panel in DASHBOARD["panels"] if panel["type"] != "row"}


def promtool(*arguments, page=None):
    """Runs promtool, which has to find nothing."""
    done = subprocess.run(["promtool", *arguments], input=page, capture_output=True,
                          timeout=PATIENCE * 2, check=False)
    assert done.returncode == 0, (done.stdout + done.stderr).decode(errors="replace")
