"""A block device that can hang or be slow. Needs root.

It is a loop device whose file lies on a second file system. While that one is frozen, the device completes no write."""

import contextlib
import os
import shutil
import subprocess
import threading

import pytest

DEVICE_MB = 1024
# A device that the test has not thawed by then is thawed by a process that outlives the test.
FROZEN_S_MAX = 90


def must(*arguments):
    subprocess.run([*map(str, arguments)], check=True, capture_output=True)


@contextlib.contextmanager
def file_system(image, folder, size_mb):
    with open(image, "wb") as file:
        file.truncate(size_mb << 20)
    must("mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard", image)
    folder.mkdir(exist_ok=True)
    mounted = subprocess.run(["mount", "-o", "loop,noinit_itable", image, folder], capture_output=True, text=True)
    if mounted.returncode:
        pytest.skip("a loop device cannot be mounted here: " + mounted.stderr.strip())
    try:
        yield
    finally:
        must("umount", "-l", folder)


class BlockDevice:
    def __init__(self, below):
        self.below = below

    @contextlib.contextmanager
    def hanging(self):
        with self._thawed_by_timer():
            must("fsfreeze", "--freeze", self.below)
            yield

    @contextlib.contextmanager
    def slow(self, seconds):
        """The device works for a moment after each such time."""
        def stutter():
            while not ended.is_set():
                must("fsfreeze", "--freeze", self.below)
                ended.wait(seconds)
                must("fsfreeze", "--unfreeze", self.below)

        ended = threading.Event()
        thread = threading.Thread(target=stutter)
        with self._thawed_by_timer():
            thread.start()
            try:
                yield
            finally:
                ended.set()
                thread.join()

    @contextlib.contextmanager
    def _thawed_by_timer(self):
        # `cat` ends with its input: when the block ends, or when the test's process dies.
        timer = subprocess.Popen(["sh", "-c", f'timeout {FROZEN_S_MAX} cat; fsfreeze --unfreeze "$0"', self.below],
                                 stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True)
        try:
            yield
        finally:
            timer.communicate()


@contextlib.contextmanager
def on_block_device(folder, scratch):
    """Moves the content of the folder to a new device, which is mounted in its place."""
    if os.geteuid() != 0:
        pytest.skip("a loop device needs root")
    below, moved = scratch / "below", scratch / "moved"
    folder.rename(moved)
    with file_system(scratch / "below.img", below, 2 * DEVICE_MB), file_system(below / "device.img", folder, DEVICE_MB):
        shutil.copytree(moved, folder, dirs_exist_ok=True)
        yield BlockDevice(below)
