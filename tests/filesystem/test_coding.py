"""Erasure coding on real nodes: disk, reads with machines gone, repair, changes of the cluster, backups and refusals."""

import contextlib
import json
import os
import re

import pytest

import shop
from cluster import Cluster, await_check, command, wait_until
from hdfs_clients import hdfs_cli
from s3 import MIB, Endpoint, content, fs

pytestmark = pytest.mark.long(seconds=140)

SIZES = [70_001, 300_000, MIB, 3 * MIB + 1]


def pieces(cluster, name="n*"):
    """With their sizes."""
    found = {}
    for path in cluster.data.glob(f"{name}/data/files/*/*"):
        with contextlib.suppress(FileNotFoundError):
            if not path.suffix:
                found[path] = path.stat().st_size
    return found


def coding(cluster, path, *options):
    return json.loads(fs(cluster, "coding", path, *options, "--json"))


def fill(cluster, prefix, **options):
    s3, objects = Endpoint(cluster).boto(), {}
    for bucket in "tree", "flat":
        for size in SIZES:
            objects[bucket, f"{prefix}/{size}"] = body = os.urandom(size)
            s3.put_object(Bucket=bucket, Key=f"{prefix}/{size}", Body=body, **options)
    return objects


def make_buckets(cluster):
    fs(cluster, "bucket", "tree")
    fs(cluster, "bucket", "flat", "--flat")


def await_form(cluster, objects, files_of_piece, factor, names="n*"):
    """Each object is one piece."""
    size = sum(map(len, objects.values()))

    def has_form():
        found = pieces(cluster, names)
        return len(found) == files_of_piece * len(objects) and factor <= sum(found.values()) / size <= factor + 0.1

    wait_until(has_form, 120, f"{files_of_piece} files for each piece, with {factor} times the size", every=0.3)
    wait_until(lambda: coding(cluster, "/")["waiting_bytes"] == 0, 60, "all pieces to be converted", every=0.3)


def check(cluster, node, objects):
    s3 = Endpoint(cluster, node).boto(attempts=10)
    assert all(content(s3, *named) == body for named, body in objects.items())


def test_three_machines_keep_coded_files_through_losses_and_a_backup(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        make_buckets(cluster)
        objects = fill(cluster, "before")
        assert "is coded 2+1" in fs(cluster, "coding", "/buckets", "--on")
        objects |= fill(cluster, "after", ServerSideEncryption="AES256")
        objects["tree", "put"] = os.urandom(2 * MIB)
        (tmp_path / "put").write_bytes(objects["tree", "put"])
        fs(cluster, "put", "--user", "root", tmp_path / "put", "/buckets/tree/put")
        await_form(cluster, objects, 3, 1.5)
        found = coding(cluster, "s3://flat")
        assert found["coded"] and found["coded_bytes"] == found["bytes"] == 2 * sum(SIZES)
        assert "setting of /buckets" in shop.refused(cluster, "fs", "coding", "s3://tree", "--off")
        assert "some files are coded" in shop.refused(cluster, "datacenter", "stretch")

        for victim in range(3):
            other = (victim + 1) % 3
            cluster.kill(victim)
            for path in pieces(cluster, f"n{victim + 1}"):
                path.unlink()
            check(cluster, other, objects)
            hdfs = hdfs_cli(f"{cluster.nodes[other]['address']}:{cluster.nodes[other]['hdfs']}")
            hdfs("get", "/buckets/tree/put", tmp_path / f"got{victim}")
            assert (tmp_path / f"got{victim}").read_bytes() == objects["tree", "put"]
            cluster.start(victim)
            wait_until(lambda: command("node", "check", f"n{other + 1}", "--data", cluster.data).returncode == 0, 90,
                       "the verdict that the next node may go", every=0.3)
            assert len(pieces(cluster, f"n{victim + 1}")) == len(objects)
        shop.run(cluster, "verify")
        shop.run(cluster, "backup", tmp_path / "backup")

        fs(cluster, "coding", "/", "--off")
        await_form(cluster, objects, 3, 3)
        assert not coding(cluster, "s3://flat")["coded"]
        check(cluster, 1, objects)
        shop.run(cluster, "verify")
    with Cluster(tmp_path / "second") as second:
        shop.run(second, "restore", tmp_path / "backup")
        await_form(second, objects, 3, 1.5)
        check(second, 2, objects)


def test_damage_is_repaired_and_verify_names_what_is_beyond_repair(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        fs(cluster, "bucket", "tree")
        fs(cluster, "coding", "s3://tree", "--on")
        objects = {("tree", "k"): os.urandom(MIB)}
        Endpoint(cluster).boto().put_object(Bucket="tree", Key="k", Body=objects["tree", "k"])
        await_form(cluster, objects, 3, 1.5)
        fragments = sorted(pieces(cluster), key=lambda path: int(path.name, 16))
        whole = [path.read_bytes() for path in fragments]
        with open(fragments[0], "r+b") as damaged:
            damaged.write(bytes([whole[0][0] ^ 1]))
        check(cluster, 1, objects)
        wait_until(lambda: fragments[0] in pieces(cluster) and fragments[0].read_bytes() == whole[0], 60, "the repair")

        def is_found_and_repaired(number):
            assert "lacks or has damaged: 1" in command("verify", "--data", cluster.data).stdout
            wait_until(lambda: fragments[number] in pieces(cluster) and fragments[number].read_bytes() == whole[number], 60,
                       "the repair")
            wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 60, "verify to pass", every=0.5)

        # No client reads these.
        wait_until(lambda: command("verify", "--data", cluster.data).returncode == 0, 60, "the first repair to end", every=0.5)
        with open(fragments[2], "r+b") as damaged:
            damaged.seek(50_000)
            damaged.write(bytes([whole[2][50_000] ^ 1]))
        is_found_and_repaired(2)
        fragments[1].unlink()
        is_found_and_repaired(1)

        def restart_after(change):
            cluster.kill_all()
            change()
            cluster.launch()
            cluster.wait_until_ready()

        def verify_says(words):
            wait_until(lambda: words in command("verify", "--data", cluster.data).stdout, 90, words, every=1)

        restart_after(lambda: fragments[2].write_bytes(whole[1]))  # its own checksums fit
        verify_says("not as they were coded: 1")
        restart_after(lambda: [path.unlink() for path in fragments[1:]])
        verify_says("/buckets/tree/k has lost bytes")


def test_the_layout_follows_the_machines(tmp_path):
    with Cluster(tmp_path / "data", nodes=7) as cluster:
        make_buckets(cluster)
        assert coding(cluster, "/", "--on")["layout"] == "4+2"
        objects = fill(cluster, "k")
        await_form(cluster, objects, 6, 1.5)
        shop.run(cluster, "node", "decommission", "n7")
        assert {len(pieces(cluster, f"n{k}")) for k in range(1, 7)} == {len(objects)}
        for pair in (0, 1), (2, 3), (4, 5):
            for victim in pair:
                cluster.kill(victim)
            check(cluster, (pair[1] + 1) % 6, objects)
            for victim in pair:
                cluster.start(victim)
        shop.run(cluster, "node", "decommission", "n6")
        await_form(cluster, objects, 3, 1.5, "n[1-5]")
        shop.run(cluster, "node", "decommission", "n5")
        shop.run(cluster, "verify")
        cluster.kill(3)
        check(cluster, 1, objects)


def test_a_replacement_gets_the_fragments_of_a_dead_machine(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        make_buckets(cluster)
        fs(cluster, "coding", "/", "--on")
        objects = fill(cluster, "k")
        await_form(cluster, objects, 3, 1.5)
        fragments = {path.name: path.read_bytes() for path in pieces(cluster, "n3")}
        cluster.kill(2)
        shop.run(cluster, "node", "replace", "n3")
        wait_until(lambda: {path.name: path.read_bytes() for path in pieces(cluster, "n4")} == fragments, 90,
                   "the same fragments on the new machine", every=0.3)
        wait_until(lambda: command("node", "check", "n1", "--data", cluster.data).returncode == 0, 90,
                   "the verdict that another node may go", every=0.3)
        cluster.kill(0)
        check(cluster, 1, objects)


def test_a_second_datacenter_brings_the_copies_back(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        make_buckets(cluster)
        fs(cluster, "coding", "/", "--on")
        objects = fill(cluster, "k")
        await_form(cluster, objects, 3, 1.5)
        shop.run(cluster, "node", "add", "--datacenter", "far")
        wait_until(lambda: coding(cluster, "/")["coded_bytes"] == 0, 90, "the copies", every=0.3)
        assert len(pieces(cluster, "n4")) == len(objects) and "to be coded, but" in fs(cluster, "coding", "/")
        check(cluster, 1, objects)


def test_machines_that_files_need_are_removed_only_on_request(tmp_path):
    with Cluster(tmp_path / "data", nodes=5) as cluster:
        fs(cluster, "bucket", "tree")
        fs(cluster, "coding", "s3://tree", "--on")
        objects = {("tree", str(k)): os.urandom(70_000) for k in range(30)}
        for (bucket, key), body in objects.items():
            Endpoint(cluster).boto().put_object(Bucket=bucket, Key=key, Body=body)
        await_form(cluster, objects, 3, 1.5)
        # The names are on the first three, so no group loses its majority.
        cluster.kill(3)
        cluster.kill(4)
        await_check(cluster, 2, "pieces of coded files cannot be read without n4, n5")
        unreadable = set(re.findall(r"/buckets/tree/(\d+) cannot be read", command("verify", "--data", cluster.data).stdout))
        check(cluster, 0, {named: body for named, body in objects.items() if named[1] not in unreadable})
        for words in ["remove", "n4", "n5"], ["remove", "n5"], ["replace", "n4"]:
            refusal = shop.refused(cluster, "node", *words)
            assert "--lose-data" in refusal and f"of: {len(unreadable)} pieces of coded files" in refusal

        cluster.start(3)
        shop.run(cluster, "node", "remove", "n5")
        check(cluster, 3, objects)
        await_check(cluster, 0, "OK")

        shop.write(cluster, "/single", os.urandom(70_000), replication=1)
        holder, = (k for k in range(4) if 70_000 <= max(pieces(cluster, f"n{k + 1}").values()))
        name = f"n{holder + 1}"
        assert f"only {name} has 1 piece of files" in command("node", "check", name, "--wipe", "--data", cluster.data).stdout
        cluster.kill(holder)
        assert "of: 1 piece of files" in shop.refused(cluster, "node", "remove", name)
        shop.run(cluster, "node", "remove", name, "--lose-data")
        await_check(cluster, 2, "no copy is left of 1")
        check(cluster, (holder + 1) % 4, objects)


def test_verify_names_unreadable_files_while_a_flat_bucket_has_no_majority(tmp_path):
    with Cluster(tmp_path / "data", nodes=5) as cluster:
        make_buckets(cluster)
        for bucket in "tree", "flat":
            fs(cluster, "coding", f"s3://{bucket}", "--on")
        objects = {(bucket, str(k)): os.urandom(70_000) for bucket in ("tree", "flat") for k in range(30)}
        for (bucket, key), body in objects.items():
            Endpoint(cluster).boto().put_object(Bucket=bucket, Key=key, Body=body)
        await_form(cluster, objects, 3, 1.5)
        cluster.kill(3)
        cluster.kill(4)
        await_check(cluster, 2, "pieces of coded files cannot be read without n4, n5")
        verified = command("verify", "--data", cluster.data, timeout=90)
        assert "some names of files have no majority" in verified.stdout, verified.stdout + verified.stderr
        assert re.search(r"/buckets/tree/\d+ cannot be read", verified.stdout)
        assert re.search(r"at least \d+ pieces of coded files cannot be read", verified.stdout)


def test_the_plan_of_a_rescue_names_the_coded_files_that_it_loses(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        make_buckets(cluster)
        fs(cluster, "coding", "/", "--on")
        objects = fill(cluster, "k")
        await_form(cluster, objects, 3, 1.5)
        shop.run(cluster, "verify")  # all replicas have applied everything then
        cluster.kill(1)
        cluster.kill(2)
        words = f"at least {len(objects)} pieces of coded files"
        wait_until(lambda: words in command("rescue", "--data", cluster.data).stdout, 30, "the plan", every=0.3)
        assert words in shop.run(cluster, "rescue", "--yes")


def test_a_sixth_machine_makes_no_rack_fatal(tmp_path):
    with Cluster(tmp_path / "data", nodes=5, racks=3) as cluster:
        make_buckets(cluster)
        fs(cluster, "coding", "/", "--on")
        objects = fill(cluster, "k")
        await_form(cluster, objects, 3, 1.5)
        cluster.nodes.append({**cluster.nodes[0], **json.loads(shop.run(cluster, "node", "add", "--json"))})
        assert coding(cluster, "/")["layout"] == "2+1"
        await_check(cluster, 0, "OK")
        for in_first_rack in 0, 3, 5:
            cluster.kill(in_first_rack)
        check(cluster, 1, objects)


def test_coding_is_refused_where_copies_survive_more(tmp_path):
    for options, words in (({"nodes": 1}, "needs 3 machines"), ({"nodes": 4, "datacenters": 2}, "0 of the 2 datacenters"),
                           ({"nodes": 3, "racks": 2}, "0 of the 2 racks")):
        with Cluster(tmp_path / f"data{options['nodes']}", **options) as cluster:
            assert words in shop.refused(cluster, "fs", "coding", "/", "--on")
            assert not coding(cluster, "/")["coded"]
