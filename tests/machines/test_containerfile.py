"""The steps of the Containerfile in debootstrap roots, on a clone of the last commit, and its program behind forwarded ports.
Downloads packages, and builds everything."""

import json
import shutil
import subprocess

import pytest

from cluster import ROOT
from container import COMPOSE_COMMAND, forwarded, use_every_service
from debian_root import make_debian_root
from machines import machines

pytestmark = pytest.mark.extra(seconds=1800)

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

    def copy(self, context, pattern, target):
        source, = [context] if pattern == "." else context.glob(pattern.lstrip("/"))
        (shutil.copytree if source.is_dir() else shutil.copy)(source, self.root / target.lstrip("/"))


def build(text, context, folder):
    """Returns the last stage."""
    stages = {}
    for line in filter(None, text.replace("\\\n", "").splitlines()):
        step, _, rest = line.partition(" ")
        if step == "FROM":
            base, _, name = rest.partition(" AS ")
            assert base == "debian:12"
            stages[name] = image = Image(folder / f"stage{len(stages)}")
            make_debian_root(image.root)
        elif step == "COPY":
            *option, pattern, target = rest.split()
            image.copy(stages[option[0].removeprefix("--from=")].root if option else context, pattern, target)
        elif step == "RUN":
            subprocess.run(image.command("sh", "-c", rest), check=True, stdin=subprocess.DEVNULL)
        elif step != "#":
            assert step in ("USER", "WORKDIR", "VOLUME", "ENTRYPOINT", "CMD"), f"the test cannot run {line}"
            image.settings[step] = rest
    return image


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    folder = tmp_path_factory.mktemp("image")
    subprocess.run(["git", "clone", "-q", ROOT, folder / "clone"], check=True)
    shutil.rmtree(folder / "clone" / ".git")  # as .dockerignore says
    yield build((folder / "clone" / "Containerfile").read_text(), folder / "clone", folder)
    shutil.rmtree(folder)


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
