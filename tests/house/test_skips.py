"""A test that is skipped fails the run, unless its reason is allowed (tests/conftest.py)."""

import pathlib
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("all")]


@pytest.mark.parametrize("source, passes", [
    ("def test(): pytest.skip('it needs root')", True),
    ("def test(): pytest.skip('needs npm')", False),
    ("@pytest.mark.skipif(True, reason='needs npm')\ndef test(): pass", False),
    ("pytest.importorskip('no_such_module')", False)])
def test_a_skip(tmp_path, source, passes):
    (tmp_path / "conftest.py").symlink_to(pathlib.Path(__file__).parents[1] / "conftest.py")
    (tmp_path / "test_planted.py").write_text(f"import pytest\n{source}\n")
    run = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"], cwd=tmp_path,
                         capture_output=True, text=True)
    assert (run.returncode == 0, "ALLOWED_SKIPS" not in run.stdout) == (passes, passes), run.stdout
