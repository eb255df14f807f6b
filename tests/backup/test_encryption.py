"""Encrypted backups, in a folder and in a bucket."""

import hashlib
import json
import secrets
import shutil

import pytest

import shop
from bucket import NAME, Bucket
from cluster import OTHER_PORT_OFFSET, Cluster, command

pytestmark = pytest.mark.long(seconds=20)

WORDS = b"the plans of the board"


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("source") / "data", nodes=1) as running:
        shop.write(running, "/confidential", WORDS)
        shop.write(running, "/large", shop.LARGE)
        yield running


def new_key(path):
    path.write_text(secrets.token_hex(32) + "\n")
    return path


@pytest.fixture
def key(tmp_path):
    return new_key(tmp_path / "key")


@pytest.fixture
def folder(source, key, tmp_path):
    shop.run(source, "backup", tmp_path / "sealed", "--key-file", key)
    return tmp_path / "sealed"


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def chunks(folder):
    return sorted(folder.glob("chunks/*/*"), key=lambda path: path.stat().st_size)


def flipped(content):
    middle = len(content) // 2
    return content[:middle] + bytes([content[middle] ^ 1]) + content[middle + 1:]


def with_checksum(line):
    return line + b"\nsha256 " + hashlib.sha256(line).hexdigest().encode() + b"\n"


def test_neither_contents_nor_names_nor_hashes_show(source, folder, tmp_path):
    plain = tmp_path / "plain"
    shop.run(source, "backup", plain)
    telling = [WORDS, b"confidential", shop.LARGE[1000:1032], b"taken_us", *(path.name.encode() for path in chunks(plain))]

    def shown(of):
        everything = b"".join(path.name.encode() + content for path, content in files(of).items())
        return [each for each in telling if each in everything]

    assert shown(plain) == telling
    assert shown(folder) == []


def test_it_is_incremental_and_is_pruned(source, folder, key, monkeypatch):
    before = chunks(folder)
    shop.write(source, "/new", shop.LARGE[::-1][:1_000_000])
    assert 1_000_000 < shop.run_json(source, "backup", folder, "--key-file", key)[0]["copied_bytes"] < 2_500_000
    shop.webhdfs(source, "DELETE", "/new", "DELETE")
    monkeypatch.setenv("ASTERISM_BACKUP_KEY", key.read_text())
    shop.run(source, "backup", folder, "--delete", 2)
    assert set(chunks(folder)) == set(before)
    assert shop.run_json(source, "backup", folder, "--keep", 1)[0]["deleted"] == [1]
    assert [each["backup"] for each in shop.run_json(source, "backup", folder, "--verify")] == [2]


def test_another_key_or_none_changes_nothing(source, folder, key, tmp_path):
    before = files(folder)
    other = new_key(tmp_path / "other")
    for words in (["backup"], ["backup", "--keep", 1], ["backup", "--list"], ["backup", "--delete", 1], ["restore"]):
        assert "encrypted with another key" in shop.refused(source, *words, folder, "--key-file", other)
        assert "is encrypted: give its key" in shop.refused(source, *words, folder)
    assert files(folder) == before
    shop.run(source, "backup", tmp_path / "plain")
    assert "is not encrypted" in shop.refused(source, "backup", tmp_path / "plain", "--key-file", key)
    other.write_text("my password")
    said = shop.refused(source, "backup", tmp_path / "new", "--key-file", other)
    assert "64 hexadecimal digits" in said and "my password" not in said and not (tmp_path / "new").exists()


def test_a_manifest_cannot_be_forged_or_renumbered(source, folder, key, tmp_path):
    envelope = json.loads((folder / "backups/1.json").read_text().splitlines()[0])
    envelope["sealed"] = envelope["sealed"][:60] + "AAAAAAAA" + envelope["sealed"][68:]
    (folder / "backups/2.json").write_bytes(with_checksum(json.dumps(envelope, separators=(",", ":")).encode()))
    shutil.copy(folder / "backups/1.json", folder / "backups/3.json")
    shop.run(source, "backup", tmp_path / "plain")
    shutil.copy(tmp_path / "plain/backups/1.json", folder / "backups/4.json")
    listed = [json.loads(line) for line in command("backup", folder, "--list", "--json", "--key-file", key).stdout.splitlines()]
    assert [each.get("error", "whole").split(": ")[-1] for each in listed] == [
        "whole", "its bytes are not those that were encrypted", "its bytes are not those that were encrypted",
        "leave the key out, or name a new folder"]


def test_damage_is_named_and_a_copy_in_a_bucket_comes_back(folder, key, tmp_path, monkeypatch):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as empty, Bucket() as bucket:
        largest, manifest = chunks(folder)[-1], folder / "backups/1.json"
        for path, content in ((largest, flipped(largest.read_bytes())), (largest, chunks(folder)[0].read_bytes()),
                              (largest, None), (manifest, flipped(manifest.read_bytes()))):
            whole = path.read_bytes()
            path.write_bytes(content) if content else path.unlink()
            said = shop.refused(empty, "restore", folder, "--key-file", key)
            assert str(path) in said and "nothing was restored" in said and "another key" not in said
            path.write_bytes(whole)
        assert shop.run_json(empty, "backup", tmp_path / "of-empty")[0]["bytes"] == 0
        bucket.export(monkeypatch)
        bucket.objects = {str(path.relative_to(folder)): content for path, content in files(folder).items()}
        shop.run(empty, "restore", f"s3://{NAME}", "--key-file", key)
        assert shop.read(empty, "/confidential") == WORDS and shop.read(empty, "/large") == shop.LARGE
        again = shop.run_json(empty, "backup", f"s3://{NAME}", "--key-file", key, "--new-cluster", "--keep", 1)[0]
        assert again["deleted"] == [1]
        shop.run(empty, "backup", f"s3://{NAME}", "--key-file", key, "--verify")
