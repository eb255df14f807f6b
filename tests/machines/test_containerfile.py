"""The steps of the Containerfile in a debootstrap root, and its program behind forwarded ports. Downloads packages."""

import json
import shutil
import subprocess

import pytest

from cluster import ROOT
from container import COMPOSE_COMMAND, forwarded, use_every_service
from debian_root import make_debian_root
from machines import machines

# The mounts and all processes end with the first process.
ENTER = """
root=$1 user=$2 folder=$3; shift 3
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
exec chroot --userspec "$user:$user" "$root" /usr/bin/env -i -C "$folder" PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"
"""


class Image:
    def __init__(self, root):
        self.root = root
        self.settings = {"USER": "root", "WORKDIR": "/"}

    def command(self, *words):
        return ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-euc", ENTER, "sh", self.root,
                self.settings["USER"], self.settings["WORKDIR"], *words]

    def build(self, text, context):
        for line in text.replace("\\\n", "").splitlines():
            step, _, rest = line.partition(" ")
            if step == "FROM":
                assert rest == "debian:12"
                make_debian_root(self.root)
            elif step == "COPY":
                pattern, target = rest.split()
                source, = context.glob(pattern)
                shutil.copy(source, self.root / target.lstrip("/"))
            elif step == "RUN":
                subprocess.run(self.command("sh", "-c", rest), check=True, stdin=subprocess.DEVNULL)
            elif step != "#":
                assert step in ("USER", "WORKDIR", "VOLUME", "ENTRYPOINT", "CMD"), f"the test cannot run {line}"
                self.settings[step] = rest


@pytest.fixture(scope="module")
def image(package, tmp_path_factory):
    context = tmp_path_factory.mktemp("context")
    (context / "build/release").mkdir(parents=True)
    shutil.copy(package, context / "build/release")
    built = Image(tmp_path_factory.mktemp("image") / "root")
    built.build((ROOT / "Containerfile").read_text(), context)
    yield built
    shutil.rmtree(built.root)


@pytest.fixture
def program(image):
    """The words that start a container with a new volume."""
    yield image.command(*json.loads(image.settings["ENTRYPOINT"]))
    shutil.rmtree(image.root / image.settings["VOLUME"].lstrip("/") / "asterism-data")


def test_the_compose_files_container_serves_the_host(program, tmp_path):
    with machines(tmp_path, 1) as (host, container):
        with container.running(*program, *COMPOSE_COMMAND, until="Ctrl-C"), forwarded(host, "127.0.0.1", container):
            use_every_service(host)


def test_by_default_the_container_has_tls_and_logins(image, program, tmp_path):
    with machines(tmp_path, 1) as (host, container):
        with (container.running(*program, *json.loads(image.settings["CMD"]), until="is the password") as banner,
              forwarded(host, "127.0.0.1", container)):
            (host.folder / "password").write_text(banner.splitlines()[-1].split()[0])
            assert "https://localhost:7070" in host.must("status", "--server", "localhost", "--user", "admin", "--ca",
                                                         image.root / "data/asterism-data/ca.pem", "--password-file", "password")
