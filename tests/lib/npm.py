"""Clients that come from npm."""

import shutil
import subprocess


def install(sources, folder, limit_s=300):
    """Puts the scripts beside the packages that they use, which stay for the next time."""
    folder.mkdir(parents=True, exist_ok=True)
    wanted = (sources / "package.json").read_text()
    stamp = folder / "installed.json"
    if not stamp.exists() or stamp.read_text() != wanted:
        (folder / "package.json").write_text(wanted)
        done = subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"],
                              cwd=folder, capture_output=True, text=True, timeout=limit_s)
        assert done.returncode == 0, f"npm cannot install the clients: {done.stderr}"
        stamp.write_text(wanted)
    for script in sources.iterdir():
        if script.is_file():
            shutil.copy(script, folder)
