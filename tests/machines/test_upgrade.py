"""The upgrade from release d1cdf82, machine by machine, under the clients of every service."""

import os
import shlex
import subprocess

import pytest

from cluster import ASTERISM, ROOT, command, wait_until
from debian_machine import DATA, documented, give_login, repack, token_in
from laptop_load import load_from

RELEASE = "d1cdf82"


@pytest.fixture
def old_program(tmp_path):
    if "ASTERISM_OLD" in os.environ:
        return os.environ["ASTERISM_OLD"]
    source = tmp_path / RELEASE
    subprocess.run(["git", "clone", "-q", "--no-checkout", ROOT, source], check=True)
    for step in f"git checkout -q {RELEASE}", "cmake --preset release", "ninja -C build/release asterism":
        subprocess.run(step.split(), cwd=source, check=True)
    return source / "build/release/asterism"


def set_up_old_cluster(laptop, machines):
    """The old program has no `setup`, so the new one writes the settings, and the service runs the old one."""
    def setup(machine, comment, given=""):
        return machine.shell(documented(comment).replace("asterism", ASTERISM, 1), given)

    first, *others = machines
    banner = setup(first, "on db1, with all protocols")
    give_login(laptop, first, banner)
    shared = first.shell("grep -E '_address|_cookie' /etc/asterism/node.toml")
    for machine in others:
        setup(machine, "on db2, then on db3; it asks for the token", token_in(banner))
        # An old member does not pass its settings on.
        own = shared.replace(first.address, machine.address) + machine.shell("cat /etc/asterism/node.toml")
        machine.shell("cat >/etc/asterism/node.toml && systemctl restart asterism", own)
        wait_until(lambda: machine.members()[machine.name]["state"] == "up", 120, f"{machine.name} to serve again")


def test_clients_go_on_while_each_machine_is_upgraded(debian_machines, package, old_program, tmp_path):
    laptop, *machines = debian_machines(3)
    old_package = repack(package, tmp_path, "0.1.0", old_program)
    for machine in machines:
        machine.install(old_package)
        assert machine.must("version").startswith("asterism 0.1.0")
    set_up_old_cluster(laptop, machines)
    all_up = {machine.name: "up" for machine in machines}
    new_version = command("version").stdout.split()[1]
    # Old nodes serve commands only on their own machine.
    on_last_machine = shlex.join(map(str, machines[-1].entered())) + " asterism {} " + shlex.join(DATA)

    with load_from(laptop, on_last_machine, [machine.address for machine in machines]) as goes_on:
        for count, machine in enumerate(machines, 1):
            machine.upgrade(package)
            machine.wait_for_states(all_up)
            expected = {each.name: new_version if each in machines[:count] else None for each in machines}
            wait_until(lambda: {name: node.get("version") for name, node in machine.members().items()} == expected, 60,
                       f"status to show the versions {expected}", every=0.5)
            print(machine.do("go on when all nodes are up"))
            goes_on(machine.address, f"after the upgrade of {machine.name}")
    wait_until(lambda: machines[0].run("asterism", "verify", *DATA).returncode == 0, 180, "the replicas to agree", every=1)
