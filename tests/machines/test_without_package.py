"""Two machines that have only the program, set up by the commands of docs/operate/several-machines.md."""

import json
import shutil

from cluster import ASTERISM
from debian_machine import documented
from machines import machines


def test_a_machine_joins_and_takes_the_services_of_the_first(tmp_path):
    with machines(tmp_path, 2) as (_, db1, db2):
        def do(machine, comment, more=""):
            done = machine.run("sh", "-c", documented(comment) + more)
            assert done.returncode == 0, done
            return done.stdout

        for machine in db1, db2:
            (machine.folder / "asterism").symlink_to(ASTERISM)
        banner = do(db1, "on the first machine", " --services log,files --kafka-port 9093 --num-partitions 4 --plain files")
        assert f"https://{db1.address}:7070" in banner
        do(db1, "there too; copy the file")
        shutil.copy(db1.folder / "join.token", db2.folder)
        joined = json.loads(do(db2, "on another machine", " --json"))
        assert [joined[port] for port in ("kafka", "hdfs", "ethereum")] == [9093, 8020, None]
        settings, = db2.folder.glob("asterism-data/*/node.toml")
        assert "num_partitions = 4" in settings.read_text() and "SCRAM" not in settings.read_text()

        db1.must("down")
        moved = db1.run(ASTERISM, "up", "--listen", "0.0.0.0", "--advertise", "db1", "--insecure")
        assert moved.returncode == 1 and "advertise is for a cluster of one node" in moved.stderr, moved
        assert db1.run("ip", "address", "add", "198.51.100.1/24", "dev", "eth0").returncode == 0
        moved = db1.run(ASTERISM, "up", "--listen", "198.51.100.1", "--insecure")
        assert moved.returncode == 1 and "no command changes an address" in moved.stderr, moved
