"""`asterism backup` and `restore` beside a cluster that goes on: the folder, choices, conflicts and damage."""

import shutil
import stat
import subprocess

import pytest

import applications
import ethereum
import shop
from cluster import OTHER_PORT_OFFSET, Cluster, command, nodes_agree, wait_until

pytestmark = pytest.mark.long(seconds=40)


@pytest.fixture(scope="module")
def folder(cluster, tmp_path_factory):
    """Backup 1 is of the filled cluster, which each test leaves as it found it."""
    shop.fill(cluster)
    wait_until(lambda: {shop.bitcoin(cluster, k, "getblockcount") for k in range(3)} == {102}, 90, "the blocks to spread")
    made = tmp_path_factory.mktemp("backups")
    made.chmod(0o755)
    shop.run(cluster, "backup", made)
    return made


@pytest.fixture
def copy(folder, tmp_path):
    return shutil.copytree(folder, tmp_path / "copy")


@pytest.fixture
def empty(tmp_path):
    with Cluster(tmp_path / "empty", nodes=1, port_offset=OTHER_PORT_OFFSET) as running:
        yield running


def chunks(folder):
    return sorted(folder.glob("chunks/*/*"), key=lambda path: path.stat().st_size)


def size_of_chunks(folder):
    return sum(path.stat().st_size for path in chunks(folder))


def flip_a_byte(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


def holds_nothing(cluster):
    return shop.run_json(cluster, "backup", cluster.data.parent / "of-empty")[0]["bytes"] == 0


def test_only_the_owner_can_read_the_folder(folder):
    assert stat.S_IMODE(folder.stat().st_mode) == 0o700


def test_a_folder_with_other_files_is_left_alone(cluster, tmp_path):
    (tmp_path / "letter").write_text("mine")
    assert "holds other files" in shop.refused(cluster, "backup", tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["letter"]


def test_a_second_backup_copies_only_what_has_changed(cluster, copy):
    idle = shop.run_json(cluster, "backup", copy)[0]
    assert idle["bytes"] > len(shop.LARGE) and idle["copied_bytes"] < idle["bytes"] / 100
    before = size_of_chunks(copy)
    shop.write(cluster, "/tmp/new", shop.LARGE[::-1][:1_000_000])
    assert 1_000_000 < shop.run_json(cluster, "backup", copy)[0]["copied_bytes"] < 2_500_000
    shop.webhdfs(cluster, "DELETE", "/tmp/new", "DELETE")
    shop.run(cluster, "backup", copy, "--keep", 1)
    assert [each["backup"] for each in shop.run_json(cluster, "backup", copy, "--verify")] == [4]
    assert size_of_chunks(copy) < before + 100_000


def test_a_flipped_byte_is_found_before_anything_is_restored(cluster, copy, empty):
    # The largest chunk is of the files, which come late; the smallest is of any service.
    for damaged in (chunks(copy)[-1], chunks(copy)[0], copy / "backups/1.json"):
        flip_a_byte(damaged)
        said = shop.refused(empty, "restore", copy)
        assert str(damaged) in said and "nothing was restored" in said
        assert command("backup", copy, "--verify").returncode == 1
        flip_a_byte(damaged)
    assert holds_nothing(empty)
    flip_a_byte(chunks(copy)[-1])
    shop.run(cluster, "backup", copy)
    assert command("backup", copy, "--verify").returncode == 0, "the next backup copies the chunk again"


@pytest.mark.parametrize("service, what", [
    ("tables", "table shop.items"), ("log", "topic empty"), ("files", "file /shop/large"), ("ledgers", "chain of Ethereum"),
    ("swarms", "torrent "), ("applications", "application counter")])
def test_nothing_is_overwritten_without_replace(cluster, folder, service, what):
    said = shop.refused(cluster, "restore", folder, "--service", service)
    assert what in said and "--replace" in said and "nothing was restored" in said


def test_replace_undoes_later_changes(cluster, folder):
    before = shop.seen(cluster)
    shop.cql(cluster, "DELETE FROM shop.items WHERE id = 1; INSERT INTO shop.stock (id, amount) VALUES (2, 2)")
    shop.produce(cluster, "orders", [b"later"], 1)
    shop.webhdfs(cluster, "DELETE", "/shop/reports-old", "DELETE", recursive="true")
    shop.write(cluster, "/shop/reports-old", b"a file now")
    shop.write(cluster, "/shop/reports/q1", b"overwritten")
    ethereum.ask(cluster, 0, "evm_mine", timeout=90)
    applications.call(cluster, "counter", "add", "100")
    shop.run(cluster, "settings", "move_mib_per_second", 7)
    shop.run(cluster, "restore", folder, "--replace")
    assert shop.seen(cluster) == before


def test_one_topic_directory_table_or_application_comes_back_alone(cluster, folder, empty):
    assert "holds nothing of order" in shop.refused(empty, "restore", folder, "--topic", "order")
    assert command("restore", folder, "--topic", "orders", "--directory", "/shop", "--data", empty.data).returncode == 2
    shop.run(empty, "restore", folder, "--topic", "orders")
    shop.run(empty, "restore", folder, "--directory", "/shop/reports/")
    shop.run(empty, "restore", folder, "--table", "shop.stock")
    shop.run(empty, "restore", folder, "--application", "counter")
    assert "empty" not in shop.run(empty, "topic", "list")
    assert shop.records(empty, "orders", 3, group="billing") == shop.records(cluster, "orders", 3, group="billing")
    assert shop.tree(empty, "/shop") == {"reports": shop.tree(cluster, "/shop")["reports"]}
    assert shop.cql(empty, "SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'shop'") == [
        {"table_name": "stock"}]
    assert shop.cql(empty, "SELECT amount FROM shop.stock") == [{"amount": 5}]
    assert applications.call(empty, "counter", "add", "0") == 5
    assert ethereum.ask(empty, 0, "eth_blockNumber", timeout=90) == "0x0"


def test_replace_is_not_hindered_by_the_quota_that_it_replaces(empty, tmp_path):
    for name in "fg":
        shop.write(empty, f"/full/{name}", name.encode())
    shop.run(empty, "fs", "quota", "/full", "--names", 2, "--user", "root")
    before = shop.tree(empty, "/full")
    shop.run(empty, "backup", tmp_path / "backups")
    shop.run(empty, "restore", tmp_path / "backups", "--replace")
    assert shop.tree(empty, "/full") == before
    assert shop.webhdfs(empty, "GET", "/full", "GETQUOTAUSAGE").json()["QuotaUsage"]["quota"] == 2


def test_a_file_stays_if_its_replacement_does_not_fit(empty, tmp_path):
    shop.write(empty, "/small/file", shop.LARGE)
    shop.run(empty, "backup", tmp_path / "backups")
    shop.write(empty, "/small/file", b"present")
    shop.run(empty, "fs", "quota", "/small", "--bytes", 1000, "--user", "root")
    before = shop.tree(empty, "/small")
    assert "quota" in shop.refused(empty, "restore", tmp_path / "backups", "--directory", "/small/file", "--replace")
    assert shop.tree(empty, "/small") == before


def test_another_datacenter_is_noticed_before_anything_is_restored(folder, tmp_path):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, datacenter="berlin") as elsewhere:
        said = shop.refused(elsewhere, "restore", folder)
        assert "--replicas N" in said and "nothing was restored" in said
        assert holds_nothing(elsewhere)


def test_keyspaces_and_tables_come_back_without_rows(folder, empty):
    assert "is no folder of a backup" in shop.refused(empty, "restore", folder / "mistyped", "--replace")
    shop.run(empty, "restore", folder, "--keyspace", "later")
    shop.cql(empty, "CREATE TABLE later.t (id int PRIMARY KEY)")
    shop.run(empty, "restore", folder, "--table", "shop.stock")
    shop.run(empty, "restore", folder, "--schema-only")
    assert shop.cql(empty, "SELECT id FROM shop.items; SELECT amount FROM shop.stock") == [{"amount": 5}]


@pytest.mark.parametrize("level, said", [("SERIAL", "no level for writes"), ("THREE", "ONE, QUORUM or ALL")])
def test_a_level_that_may_take_no_writes_is_refused_before_a_table_is_dropped(cluster, folder, level, said):
    done = command("restore", folder, "--replace", "--consistency", level, "--data", cluster.data)
    assert done.returncode == 2 and said in done.stderr
    assert shop.cql(cluster, "SELECT amount FROM shop.stock") == [{"amount": 5}]


def test_data_without_a_quorum_is_named(tmp_path):
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        shop.cql(cluster, "CREATE KEYSPACE lone WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        shop.run(cluster, "topic", "create", "lone", "--partitions", 6, "--replicas", 1)
        shop.write(cluster, "/kept", b"small")
        shop.run(cluster, "backup", tmp_path / "backups")
        cluster.kill(1)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find n2 down")
        said = shop.refused(cluster, "backup", tmp_path / "backups", "--keep", 1)
        assert "keyspace lone: these shards have no quorum without n2" in said
        assert "topic lone: these partitions have no quorum" in said
        assert [each["complete"] for each in shop.run_json(cluster, "backup", tmp_path / "backups", "--list")] == [True, False]
        assert "n2 is down" in shop.refused(cluster, "restore", tmp_path / "backups", "--backup", 1, "--replace")
        shop.webhdfs(cluster, "DELETE", "/kept", "DELETE")
        assert "--backup 2" in shop.refused(cluster, "restore", tmp_path / "backups", "--service", "files")
        shop.run(cluster, "restore", tmp_path / "backups", "--service", "files", "--backup", 2)
        assert shop.read(cluster, "/kept") == b"small"


def test_users_come_back_and_the_operator_keeps_the_login(tmp_path):
    for name in ("old", "new", "ada"):
        (tmp_path / name).write_text(f"password of {name}\n")

    def guarded(name):
        return Cluster(tmp_path / f"data-{name}", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True,
                       admin_password_file=tmp_path / name)

    def as_ada(cluster, *arguments):
        return command("topic", *arguments, "--data", cluster.data, "--user", "ada", "--password-file", tmp_path / "ada")

    with guarded("old") as cluster:
        for arguments in (["add", "ada", "--password-file", tmp_path / "ada"], ["add", "clerks", "--no-login"],
                          ["grant", "clerks", "create", "--on", "all topics"], ["grant", "ada", "--role", "clerks"]):
            shop.run(cluster, "user", *arguments, "--login-file", tmp_path / "old")
        shop.run(cluster, "backup", tmp_path / "backups")
    with guarded("new") as cluster:
        for options in ([], ["--replace"]):
            notes = shop.run_json(cluster, "restore", tmp_path / "backups", *options)[0]["notes"]
            assert notes == ["role admin exists, and keeps its password and permissions"]
        assert "ada" in shop.run(cluster, "user", "list", "--login-file", tmp_path / "new")
        shop.run(cluster, "topic", "create", "not-hers", "--user", "admin", "--password-file", tmp_path / "new")
        assert as_ada(cluster, "create", "orders").returncode == 0
        assert as_ada(cluster, "delete", "not-hers").returncode == 1


def test_a_mined_chain_comes_back(cluster, tmp_path):
    with Cluster(tmp_path / "mined", nodes=1, port_offset=OTHER_PORT_OFFSET, mining="work") as miner:
        sender, receiver = ethereum.ask(miner, 0, "eth_accounts", timeout=90)[:2]
        paid = ethereum.ask(miner, 0, "eth_sendTransaction", {"from": sender, "to": receiver, "value": "0x1"}, timeout=90)
        receipt = wait_until(lambda: ethereum.ask(miner, 0, "eth_getTransactionReceipt", paid), 120, "a block")
        shop.run(miner, "backup", tmp_path / "backups")
    assert "--mining work" in shop.refused(cluster, "restore", tmp_path / "backups")
    with Cluster(tmp_path / "again", nodes=1, port_offset=OTHER_PORT_OFFSET, mining="work") as miner:
        shop.run(miner, "restore", tmp_path / "backups")
        assert ethereum.ask(miner, 0, "eth_getTransactionReceipt", paid) == receipt


def test_rows_are_not_copied_again_when_only_the_metadata_has_moved_on(empty, tmp_path):
    shop.cql(empty, "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
                    "CREATE TABLE k.t (id int PRIMARY KEY, v text);" + f"INSERT INTO k.t (id, v) VALUES (1, '{'x' * 50_000}')")
    shop.run(empty, "backup", tmp_path / "backups")
    shop.run(empty, "settings", "balancer", "off")
    assert shop.run_json(empty, "backup", tmp_path / "backups")[0]["copied_bytes"] < 5_000


def numbers(folder):
    return sorted(int(path.stem) for path in folder.glob("backups/*.json"))


def test_another_cluster_does_not_push_the_backups_out(copy, empty):
    assert "of another cluster" in shop.refused(empty, "backup", copy, "--keep", 1)
    assert numbers(copy) == [1]
    shop.run(empty, "restore", copy)
    shop.run(empty, "backup", copy, "--new-cluster")
    assert shop.run_json(empty, "backup", copy, "--keep", 1)[0]["deleted"] == [1, 2]


def test_the_last_backup_of_a_lost_wallet_stays_until_the_wallet_is_back(tmp_path):
    folder = tmp_path / "backups"
    with Cluster(tmp_path / "data", port_offset=OTHER_PORT_OFFSET) as cluster:
        ethereum.ask(cluster, 0, "evm_mine", timeout=90)
        shop.bitcoin(cluster, 2, "createwallet", "savings")
        shop.run(cluster, "backup", folder)
        address = shop.bitcoin(cluster, 2, "getnewaddress")
        shop.bitcoin(cluster, 0, "generatetoaddress", 101, address)
        cluster.kill(2)
        wait_until(lambda: nodes_agree(cluster), 90, "the others to find n3 down")
        cluster.nodes.append(shop.run_json(cluster, "node", "replace", "n3")[0])
        for _ in range(2):
            assert "wallet savings of n3" in shop.run_json(cluster, "backup", folder, "--keep", 1)[0]["notes"][0]
        assert numbers(folder) == [1, 3]
        shop.run(cluster, "restore", folder, "--backup", 1, "--wallet", "savings")
        assert shop.bitcoin(cluster, 0, "getbalance", wallet="savings") == 50
        assert shop.run_json(cluster, "backup", folder, "--keep", 1)[0]["notes"] == []
        assert numbers(folder) == [4]


@pytest.fixture
def small_folder(tmp_path):
    folder = tmp_path / "small"
    folder.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", folder]).returncode:
        pytest.skip("mounting a small file system needs root")
    yield folder
    subprocess.run(["umount", "-l", folder], check=True)


def test_a_full_disk_has_a_way_out(empty, small_folder):
    shop.write(empty, "/file", shop.LARGE[:2_500_000])
    shop.run(empty, "backup", small_folder)
    before = size_of_chunks(small_folder)
    shop.write(empty, "/file", shop.LARGE[1:2_500_000])
    assert "--delete N" in shop.refused(empty, "backup", small_folder, "--keep", 1)
    assert size_of_chunks(small_folder) == before
    assert "has no backup 7" in shop.refused(empty, "backup", small_folder, "--delete", "1,7")
    assert shop.run_json(empty, "backup", small_folder, "--delete", 1) == [{"deleted": [1]}]
    assert chunks(small_folder) == []
    shop.run(empty, "backup", small_folder)
