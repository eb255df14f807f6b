"""Records the data folder of the release that $ASTERISM is: record.py RELEASE. See README.md."""

import pathlib
import signal
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))

from cluster import RECORDED_PORT_OFFSET, Cluster, is_alive, own_status, wait_until
from releases import FOLDER, NUMBERS, SERVICES


def write_all(cluster: Cluster, release: str) -> None:
    services = [kind(cluster) for kind in SERVICES[release]]
    for number in NUMBERS:
        if number == len(NUMBERS) // 2:
            cluster.kill(2)
            wait_until(lambda: not any(own_status(node)["nodes"][2]["up"] for node in cluster.nodes[:2]), 30, "n3 to be down")
        for service in services:
            service.write(number % 2, number)


def record(release: str) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        pathlib.Path(scratch).chmod(0o755)  # PostgreSQL runs as another user
        with Cluster(pathlib.Path(scratch, "data"), port_offset=RECORDED_PORT_OFFSET) as cluster:
            write_all(cluster, release)
            cluster.kill(1)
            cluster.signal(0, signal.SIGTERM)
            wait_until(lambda: not is_alive(cluster.nodes[0]["pid"]), 60, "n1 to stop")
        # The dictionary spans the three replicas. The archive keeps no logs for people, which name this machine.
        subprocess.run(["tar", "-c", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--sparse",
                        "--exclude=node.log*", "--exclude=node.pid*", "--exclude=*.up.log", "--exclude=LOG",
                        "--exclude=LOG.old.*", "-I", "xz --lzma2=preset=6,dict=192MiB",
                        "-f", FOLDER / f"{release}.tar.xz", "-C", scratch, "data"], check=True)


if __name__ == "__main__":
    record(sys.argv[1])
