"""docs/start/application.md, as typed in one shell, in a new Django project."""

import re

import pytest

from cluster import ROOT
from typed_pages import check, checkout, steps_of_blocks

pytestmark = pytest.mark.long(seconds=10, lock="standard_ports")

PAGE = (ROOT / "docs/start/application.md").read_text()
PYTHON_BLOCK = re.compile(r"^```python\n(.*?)^```", re.M | re.S)
USE_DJANGO = """python3 manage.py shell -c 'from django.contrib.auth.models import User; User.objects.create(username="ada")'
psql shop -Atc "SELECT username FROM auth_user"
"""


def test_a_django_project_uses_the_cluster(tmp_path):
    steps = steps_of_blocks(PYTHON_BLOCK.sub("", PAGE))
    # Debian's Python has Django.
    script = "\n".join(["set -e; PATH=/usr/bin:$PATH", *(typed for typed, _ in steps), USE_DJANGO])
    shown = [line for _, lines in steps for line in lines]
    with checkout(tmp_path):
        check(tmp_path, "/usr/bin/python3 -m django startproject shop .")
        with open(tmp_path / "shop/settings.py", "a") as settings:
            # Only the first block: Debian's Django is too old for the cache.
            settings.write(PYTHON_BLOCK.search(PAGE)[1])
        check(tmp_path, script, [*shown, "ada"])
