"""The console's first page: the services, their addresses, and lines that connect."""

import os
import pathlib
import subprocess

import pytest

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, wait_until
from demo import SERVICES
from postgresql import PROGRAMS

PASSWORD = "lovelace-1815"
# The systems whose clients are Debian's packages of the tests: what the client gets as input, and what it must print.
TRIED = {"PostgreSQL": ("SELECT 6 * 7", "42"), "streaming SQL": ("SELECT 6 * 7", "42"), "Redis": ("PING", "PONG"),
         "Kafka": ("", "brokers"), "S3": ("", ""), "SQS, SNS": ("", ""), "RabbitMQ": ("", "tasks"), "Hadoop Streaming": ("", ""),
         "IPFS": ("", '"ID"'), "Erlang, in Lua": ("", ""), "Ethereum": ("", '"result":"0x'), "Bitcoin": ("", '"result":0')}


def lines(page):
    wait_until(lambda: page.find(".clients code"), 20, "the lines")
    return dict(page.driver.execute_script("""
        return [...document.querySelectorAll('.clients tbody tr')].map((row) => [row.dataset.name, row.cells[3].textContent])"""))


def check_line(system, line, folder, **variables):
    given, expected = TRIED[system]
    (folder / "asterism").unlink(missing_ok=True)
    (folder / "asterism").symlink_to(pathlib.Path(ASTERISM).resolve())
    own = {name: value for name, value in os.environ.items()
           if not name.startswith(("AWS_", "PG")) and "proxy" not in name.lower()}
    environment = own | {"PATH": f"{folder}:{PROGRAMS}:/usr/bin:/bin", "AWS_EC2_METADATA_DISABLED": "true"} | variables
    done = subprocess.run(line, shell=True, cwd=folder, env=environment, input=given, capture_output=True, text=True,
                          timeout=90, start_new_session=True)
    assert done.returncode == 0 and expected in done.stdout, (line, done)


def test_it_is_the_first_page_and_names_every_service_as_the_manual_does(page, cluster):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/")
    lines(page)
    manual = (pathlib.Path(__file__).parents[2] / "docs/services").iterdir()
    names = page.texts(".clients td a")
    assert sorted(name.lower() for name in names) == sorted(SERVICES) == sorted(each.name for each in manual if each.is_dir())
    assert page.texts(".top nav a") == ["Start", "Cluster", *names, "Stories"]
    assert f"127.0.0.2:{cluster.nodes[1]['postgresql']}" in page.texts(".clients td[data-label=address]")
    page.click(".clients td a", "Ledgers")
    assert page.text(".top nav a[aria-current=page]") == "Ledgers"
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/#cluster")
    assert page.text(".top nav a[aria-current=page]") == "Cluster"
    assert page.complaints() == []


def test_its_lines_connect_and_are_copied(page, cluster, tmp_path):
    page.open(cluster.nodes[1]["address"], cluster.nodes[1]["http"], "/")
    shown = lines(page)
    for system in TRIED:
        check_line(system, shown[system], tmp_path)
    page.driver.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite", "clipboardSanitizedWrite"]})
    page.driver.execute_cdp_cmd("Emulation.setFocusEmulationEnabled", {"enabled": True})
    page.press("Copy the line for Redis")
    read = "navigator.clipboard.readText().then(arguments[0])"
    wait_until(lambda: page.driver.execute_async_script(read) == shown["Redis"], 10, "the clipboard")


def test_a_service_that_is_off_has_no_line(page, tmp_path):
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, services="tables,keys") as cluster:
        page.open(cluster.nodes[0]["address"], cluster.nodes[0]["http"], "/")
        assert [system for system, line in lines(page).items() if line] == ["Redis", "ZooKeeper", "Cassandra"]


@pytest.mark.parametrize("tls", [{}, {"tls": True}], ids=["plain", "tls"])
def test_with_logins_its_lines_need_only_the_user(page, tmp_path, tls):
    (tmp_path / "password").write_text(PASSWORD)
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True, admin_password_file=tmp_path / "password",
                 **tls) as cluster:
        page.driver.execute_cdp_cmd("Security.setIgnoreCertificateErrors", {"ignore": True})
        place = f"127.0.0.1:{cluster.nodes[0]['http']}/"
        for url in f"admin:{PASSWORD}@{place}status", place:
            page.driver.get(f"{'https' if tls else 'http'}://{url}")
        shown = {system: line.replace("USER", "admin").replace("PASSWORD", PASSWORD) for system, line in lines(page).items()}
        for system in "PostgreSQL", "streaming SQL", "Kafka", "RabbitMQ":
            check_line(system, shown[system], cluster.data, PGPASSWORD=PASSWORD)
        check_line("Hadoop Streaming", f"{shown['Hadoop Streaming']} --password-file ../password", cluster.data)
        check_line("Redis", shown["Redis"].replace("--askpass", f"--pass {PASSWORD}"), cluster.data)
        for system in "IPFS", "Ethereum", "Bitcoin":
            if shown[system]:  # a port without TLS may be off
                check_line(system, shown[system].replace("-u admin", f"-u admin:{PASSWORD}"), cluster.data)
