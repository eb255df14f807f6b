"""Runs `asterism job` against a cluster, and reads and writes its files over WebHDFS."""

import json
import subprocess

import requests

from cluster import ASTERISM


class Jobs:
    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.session = requests.Session()

    def command(self, *arguments, timeout=120):
        return subprocess.run([ASTERISM, "job", arguments[0], "--data", self.cluster.data, *map(str, arguments[1:])],
                              cwd=self.folder, capture_output=True, text=True, timeout=timeout)

    def json(self, *arguments):
        done = self.command(*arguments, "--json")
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def run(self, *arguments):
        return self.json("run", *arguments)

    def error(self, *arguments):
        done = self.command("run", *arguments)
        assert done.returncode == 1, done.stdout + done.stderr
        return done.stderr

    def post(self, route, node=0, **options):
        node = self.cluster.nodes[node]
        return requests.post(f"http://{node['address']}:{node['http']}/jobs/{route}", timeout=60, **options)

    def webhdfs(self, method, path, operation, **options):
        node = self.cluster.nodes[0]
        return self.session.request(method, f"http://{node['address']}:{node['webhdfs']}/webhdfs/v1{path}",
                                    params={"op": operation, "user.name": "root", **options.pop("params", {})},
                                    timeout=120, **options)

    def put(self, path, content):
        target = self.webhdfs("PUT", path, "CREATE", params={"overwrite": "true"}, allow_redirects=False)
        assert self.session.put(target.headers["Location"], data=content, timeout=600).status_code == 201

    def names(self, path):
        listed = self.webhdfs("GET", path, "LISTSTATUS")
        return [entry["pathSuffix"] for entry in listed.json()["FileStatuses"]["FileStatus"]] if listed.ok else None

    def parts(self, path):
        names = self.names(path)
        assert "_SUCCESS" in names
        return [self.webhdfs("GET", f"{path}/{name}", "OPEN").content.decode() for name in names if name[0] != "_"]

    def text(self, path):
        return "".join(self.parts(path))
