"""IPFS's gateway-conformance 0.13 against the gateway of a cluster.

ASTERISM_GATEWAY_CONFORMANCE names its program, which `go test -c ./tests` builds in a checkout, and
ASTERISM_GATEWAY_FIXTURES the folder `fixtures` of that checkout."""

import os
import pathlib
import re
import subprocess
import urllib.error
import urllib.request

import pytest

from cluster import Cluster

pytestmark = pytest.mark.extra(seconds=220, prints=True)

DOMAIN = "example.com"  # only in Host headers: the suite connects to the gateway's address
# By the suite's specifications: how many of its tests pass.
PASSING = {
    "trustless-gateway": 71,
    "path-gateway": 126,
    "subdomain-gateway": 42,
    "dnslink-gateway": 6,
    "redirects-file,subdomain-gateway,dnslink-gateway": 42 + 6 + 20,
    "proxy-gateway,subdomain-gateway": 42 + 3,
}
KNOWN_FAILURES = {
    "TestProxyTunnelGatewaySubdomains": "its three tests need the method CONNECT, which the HTTP server does not have",
}


def path_from(variable):
    if variable not in os.environ:
        pytest.skip(f"{variable} is not set")
    return pathlib.Path(os.environ[variable]).resolve()


def upload(node, command, file):
    body = b'--edge\r\nContent-Disposition: form-data; name="file"\r\n\r\n' + file.read_bytes() + b"\r\n--edge--\r\n"
    request = urllib.request.Request(f"http://{node['address']}:{node['ipfs_api']}/api/v0/{command}", body,
                                     {"Content-Type": "multipart/form-data; boundary=edge"})
    with urllib.request.urlopen(request, timeout=30) as response:
        response.read()


def load_fixtures(node, folder):
    for car in folder.rglob("*.car"):
        upload(node, "dag/import?pin-roots=false", car)
    for record in folder.rglob("*.ipns-record"):
        name, _, variant = record.stem.partition("_")
        command = f"routing/put?allow-offline=true&arg=/ipns/{name}"
        if variant in ("v1", "v1-v2-broken-signature-v2", "v1-v2-broken-v1-value"):
            with pytest.raises(urllib.error.HTTPError):
                upload(node, command, record)
        else:
            upload(node, command, record)


@pytest.fixture(scope="module")
def run_suite(tmp_path_factory):
    program, fixtures = path_from("ASTERISM_GATEWAY_CONFORMANCE"), path_from("ASTERISM_GATEWAY_FIXTURES")
    lists = "".join(file.read_text() for file in fixtures.rglob("dnslink.yml"))
    links = [f"{name}:{path}" for name, path in re.findall(r"domain: (\S+).*?\n\s*path: (\S+)", lists, re.S)]
    home = tmp_path_factory.mktemp("conformance")
    (home / "fixtures").symlink_to(fixtures)
    with Cluster(home / "data", ipfs_domains=DOMAIN, ipfs_dnslinks=",".join(links)) as cluster:
        load_fixtures(cluster.nodes[0], fixtures)
        node = cluster.nodes[-1]
        environment = {"GATEWAY_URL": f"http://{node['address']}:{node['ipfs_gateway']}",
                       "SUBDOMAIN_GATEWAY_URL": f"http://{DOMAIN}:{node['ipfs_gateway']}", "GATEWAY_CONFORMANCE_HOME": home}
        yield lambda specs: subprocess.run([program, "-test.v", f"-specs={specs}"], env=environment, cwd=home, text=True,
                                           errors="replace", capture_output=True, timeout=60).stdout


@pytest.mark.parametrize("specs", PASSING)
def test_conformance(run_suite, specs):
    output = run_suite(specs)
    failed = re.findall(r"^ *--- FAIL: (\S+)", output, re.M)
    assert [name for name in failed if name.split("/")[0] not in KNOWN_FAILURES] == [], output[-20_000:]
    assert len(re.findall(r"^    --- PASS: ", output, re.M)) == PASSING[specs]
