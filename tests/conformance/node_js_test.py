"""What the tests do on a machine whose Node.js is too old."""

import os

import node_js
import pytest


def test_an_old_version_is_named_with_the_remedy(tmp_path, monkeypatch):
    (tmp_path / "node").write_text("#!/bin/sh\necho v18.19.0\n")
    (tmp_path / "node").chmod(0o755)
    monkeypatch.setitem(os.environ, "PATH", str(tmp_path))
    with pytest.raises(AssertionError, match=r"has 18\.19; .* micromamba"):
        node_js.put_on_path()
