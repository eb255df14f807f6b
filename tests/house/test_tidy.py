"""cmake/tidy finds an error wherever a recent commit has put it. The project here has two sources."""

import json
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
WRONG = "inline double half(int whole) { return 2.0 * (whole / 2); }\n"
SOURCES = ["src/base/a.cc", "bench/load.cc"]


class Project:
    def __init__(self, folder, build):
        self.folder = folder
        self.build = build
        for name in "cmake/tidy", "cmake/tidy_plugin.cc", ".clang-tidy":
            (folder / name).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / name, folder / name)
        commands = [{"directory": str(folder), "file": str(folder / name), "command": f"clang++ -c {name}"}
                    for name in SOURCES]
        (build / "compile_commands.json").write_text(json.dumps(commands))
        self.git("init")
        self.commit({".gitignore": "/cmake\n", **dict.fromkeys(SOURCES, "")})

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.test", *arguments], cwd=self.folder,
                       check=True, capture_output=True)

    def commit(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "change")

    def finds_error(self, selection):
        done = subprocess.run([self.folder / "cmake/tidy", self.build, selection], capture_output=True, text=True)
        assert done.returncode == ("bugprone-integer-division" in done.stdout), done
        return done.returncode == 1


@pytest.fixture(scope="module")
def build(tmp_path_factory):
    """One for all projects, so that the plugin is compiled once."""
    return tmp_path_factory.mktemp("build")


@pytest.mark.parametrize("name", [*SOURCES, "src/base/a.h", "src/ports/alone.h", "tests/equipment.h"])
def test_an_error_is_found_in_any_file(tmp_path, build, name):
    project = Project(tmp_path, build)
    assert not project.finds_error("--all")
    project.commit({name: WRONG})
    assert project.finds_error("--recent")


def test_an_error_is_found_in_a_template_that_only_a_system_header_uses(tmp_path, build):
    project = Project(tmp_path, build)
    project.commit({"src/base/a.cc": """#include <algorithm>
        struct Half { template <class T> double operator()(T whole) const { return 2.0 * (whole / 2); } };
        void halve(int* from, double* to) { std::transform(from, from + 1, to, Half()); }"""})
    assert project.finds_error("--recent")


def test_the_last_twenty_commits_count_and_a_pure_rename_does_not(tmp_path, build):
    project = Project(tmp_path, build)
    project.commit({"src/base/old.h": WRONG})
    for _ in range(19):
        project.commit({})
    assert project.finds_error("--recent")
    project.git("mv", "src/base/old.h", "src/base/new.h")
    project.commit({})
    assert not project.finds_error("--recent")
    assert project.finds_error("--since=HEAD~21") and project.finds_error("--all")
