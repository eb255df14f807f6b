"""Helia and a real cluster fetch from one another over libp2p and bitswap, while a node is killed."""

import json
import os
import pathlib
import subprocess
import threading

import pytest

from cluster import ROOT, Cluster
from npm import install
from transfers import LIMIT_S, check_fetching, check_serving, make_folder

pytestmark = pytest.mark.long(seconds=30)

SCRIPTS = pathlib.Path(__file__).resolve().parent / "helia"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "helia"
FILES, LARGE_MB = 100, 24


class Helia:
    def __init__(self, process):
        self.process = process
        self.address = self.answer()

    def answer(self):
        watchdog = threading.Timer(LIMIT_S, self.process.kill)
        watchdog.start()
        line = self.process.stdout.readline()
        watchdog.cancel()
        assert line, "Helia has failed or taken too long"
        return json.loads(line)

    def ask(self, *words):
        print(json.dumps([str(word) for word in words]), file=self.process.stdin, flush=True)
        return self.answer()

    def connect(self, address):
        assert address.endswith(self.ask("connect", address))

    def add(self, folder):
        return self.ask("add", folder)

    def get(self, cid, folder):
        self.ask("get", cid, folder)


@pytest.fixture
def helia():
    install(SCRIPTS, FOLDER, limit_s=600)
    with subprocess.Popen(["node", "peer.mjs"], cwd=FOLDER, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Helia(process)
        finally:
            process.kill()


def test_helia_fetches_from_the_cluster(helia, tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        check_serving(cluster, helia, make_folder(tmp_path / "original", FILES, LARGE_MB), tmp_path / "copy", told=3)


def test_the_cluster_fetches_from_helia(helia, tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        check_fetching(cluster, helia, make_folder(tmp_path / "original", FILES, LARGE_MB), tmp_path)
