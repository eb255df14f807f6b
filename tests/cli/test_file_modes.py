"""What other accounts of the machine can read in a cluster's folder."""

import stat

from cluster import Cluster, command


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def readable_by_others(folder):
    """The files below the folder that an account outside of their group can reach and read."""
    for path in folder.iterdir():
        if path.is_dir() and mode(path) & stat.S_IXOTH:
            yield from readable_by_others(path)
        elif path.is_file() and mode(path) & stat.S_IROTH:
            yield path


def check_modes(data):
    assert sorted(readable_by_others(data)) == [data / "ca.pem", data / "n1/ca.pem"]
    assert (mode(data / "n1/data"), mode(data / "ca.pem"), mode(data / "ca.key")) == (0o700, 0o644, 0o600)


def test_other_accounts_read_only_the_authoritys_certificate(tmp_path):
    data = tmp_path / "data"
    with Cluster(data, 1, tls=True, authentication=True):
        assert command("snapshot", "create", "monday", "--data", data).returncode == 0
        check_modes(data)
        # A copy of a snapshot keeps the mode of its folder.
        assert mode(data / "n1/data/snapshots/monday") == 0o700
    modes_of_earlier_versions = {"n1/data": 0o755, "n1/node.log": 0o644, "ca.pem": 0o600, "n1/ca.pem": 0o600}
    for name, earlier in modes_of_earlier_versions.items():
        (data / name).chmod(earlier)
    with Cluster(data, 1):
        check_modes(data)


def test_a_certificate_file_that_holds_a_key_stays_private(tmp_path):
    data = tmp_path / "data"
    with Cluster(data, 1, tls=True):
        pass
    authority = data / "ca.pem"
    authority.write_text(authority.read_text() + (data / "ca.key").read_text())
    authority.chmod(0o600)
    with Cluster(data, 1):
        assert mode(authority) == 0o600
