"""The files of a partition: they alone hold large batches, and when they are damaged the others bring them back."""

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from kafka_clients import Confluent, Member, bootstrap

RECORDS, RECORD_BYTES = 3000, 1000


def segments(cluster, node):
    return sorted((cluster.data / cluster.nodes[node]["name"] / "data" / "log").glob("*[0-9]/*.log"))


def test_a_flipped_byte(cluster):
    client = Confluent(bootstrap(cluster))
    client.create("damaged", 1)
    client.produce("damaged", [b"%0*d" % (RECORD_BYTES, i) for i in range(RECORDS)], 1)

    def has_all_records():
        return sum(each.stat().st_size for each in segments(cluster, 1)) > RECORDS * RECORD_BYTES

    # A majority has acknowledged the records, and this node need not be part of it.
    wait_until(has_all_records, 20, "the node to have the partition")
    cluster.kill(1)
    (segment,) = segments(cluster, 1)
    with open(segment, "r+b") as file:
        file.seek(20)
        byte = file.read(1)
        file.seek(20)
        file.write(bytes([byte[0] ^ 1]))
    cluster.start(1)
    wait_until(lambda: ".damaged-1" in cluster.log(1), 20, "the node to set the files aside")
    wait_until(has_all_records, 20, "the partition to come back")
    # It goes on with the others.
    client.produce("damaged", [b"the last record"], 1)
    wait_until(lambda: any(b"the last record" in each.read_bytes() for each in segments(cluster, 1)), 20, "the last record")
    wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 20, "equal replicas")
    member = Member(client, "damaged", "damaged")
    wait_until(lambda: len(member.received) == RECORDS + 1, 20, "all records")
    member.stop()


def test_large_batches_are_written_once_and_outlive_a_kill_of_all(tmp_path):
    records = [b"%0*d" % (300_000, i) for i in range(100)]
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        client = Confluent(bootstrap(cluster))
        client.create("large", 1)
        client.produce("large", records, 1)
        cluster.kill_all()
        for node in cluster.nodes:
            logged = sum(each.stat().st_size for each in (cluster.data / node["name"]).glob("data/wal/*"))
            assert logged < len(records) * 300_000 / 4
        cluster.begin()
        member = Member(client, "large", "large")
        wait_until(lambda: len(member.received) == len(records), 60, "all records")
        member.stop()
        assert [value for _, _, value in member.received] == records
        assert "damaged" not in "".join(cluster.log(node) for node in range(3))
