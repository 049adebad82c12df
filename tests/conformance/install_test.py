"""Each package works where a user would install it."""

from processes import Site
from runners import language


def test_readme_example_runs_outside_the_checkout(name, tmp_path):
    (tmp_path / "project").mkdir()
    with Site(tmp_path) as site:
        language(name).run_example(tmp_path / "project", site.addresses["a"])
