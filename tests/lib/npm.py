"""Clients that come from npm."""

import fcntl
import filecmp
import shutil
import subprocess


def install(sources, folder, limit_s=300):
    """Puts the scripts beside the packages that they use, which stay for the next time."""
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        install_under_lock(sources, folder, limit_s)


def install_under_lock(sources, folder, limit_s):
    wanted = (sources / "package.json").read_text()
    stamp = folder / "installed.json"
    if not stamp.exists() or stamp.read_text() != wanted:
        (folder / "package.json").write_text(wanted)
        done = subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"],
                              cwd=folder, capture_output=True, text=True, timeout=limit_s)
        assert done.returncode == 0, f"npm cannot install the clients: {done.stderr}"
        stamp.write_text(wanted)
    for script in sources.iterdir():
        copy = folder / script.name
        # Another suite may be running the copy.
        if script.is_file() and not (copy.exists() and filecmp.cmp(script, copy, shallow=False)):
            shutil.copy(script, copy)
