"""A dead letter that an operator redelivers keeps its message id in every package."""

import pytest
from daemons import ctl
from scripts import Runners, step
from workers_test import FAIL, PACKAGES, POLICIES, attempts, dead_letter, deployed


@pytest.mark.parametrize("package", PACKAGES)
def test_it_runs_again_under_its_id(runners: Runners, package: str) -> None:
    with deployed(runners, package) as fleet:
        fleet.host(**POLICIES)
        sender, receiver = fleet.entity("events"), fleet.entity("state")
        sender.ask(receiver.nested(step("say_id", receiver.id), FAIL, do="tell"))
        dead_letter(sender)
        (message_id,) = set(attempts(receiver))
        done = ctl("dead-letters", "--redeliver-all", node=fleet.stage.node.address)
        assert "fail on purpose" in done.stderr
        assert fleet.runner.take_event(event="said", name=receiver.id)["message_id"] == message_id
