"""The tests take the systems' versions and settings from docs/start/systems.md, so that the page says what they run."""

import re

from cluster import ROOT

TEXT = (ROOT / "docs/start/systems.md").read_text()
HOSTS = re.search(r"^```\n(127.*?)^```", TEXT, re.M | re.S)[1]


def version(system):
    return re.search(rf"^\| \[{system}\]\S+ \| (\S+) \|", TEXT, re.M)[1]


def section(system):
    return TEXT.split(f"\n## {system}\n")[1].split("\n## ")[0]


def packages(system):
    return re.findall(r"`(\S+)`", re.search(r"With the packages (.*?), (?:in|for) ", section(system), re.S)[1])


def block(system, language=r"\w+"):
    return re.search(rf"^```{language}\n(.*?)^```", section(system), re.M | re.S)[1]


def settings(system):
    return dict(line.split("=", 1) for line in block(system).splitlines())
