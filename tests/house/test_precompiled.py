"""cmake/precompiled.cmake, on a project of one source with a system header beside it."""
import os
import pathlib
import subprocess

import pytest

pytestmark = [pytest.mark.quick(seconds=10), pytest.mark.needs("all")]

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """
cmake_minimum_required(VERSION 3.25...4.4)
project(small CXX)
include(cmake/precompiled.cmake)
cmake_path(GET CMAKE_SOURCE_DIR PARENT_PATH outside)
include_directories(SYSTEM ${outside}/system)
precompile_headers(small HEADERS <library.h>)
add_executable(program main.cc)
use_precompiled_headers(program small)
"""


def test_a_system_header_that_changes_its_size_but_not_its_date(tmp_path):
    def run(*command):
        return subprocess.run(command, cwd=project, check=True, stdout=subprocess.PIPE, text=True).stdout

    def install(text):
        header.write_text(text)
        os.utime(header, (1e9, 1e9))

    project = tmp_path / "project"
    project.mkdir()
    header = tmp_path / "system/library.h"
    header.parent.mkdir()
    install("#pragma once\n#define VERSION 1\n")
    (project / "cmake").symlink_to(ROOT / "cmake")
    (project / "CMakeLists.txt").write_text(PROJECT)
    (project / "main.cc").write_text('#include <cstdio>\n#include <library.h>\nint main() { std::printf("%d", VERSION); }\n')
    run("cmake", "-G", "Ninja", "-B", "build", "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_CXX_COMPILER=clang++-19")
    assert "cmake_pch.hxx.pch" in run("ninja", "-C", "build")
    assert run("build/program") == "1"
    assert "Building" not in run("ninja", "-C", "build")

    install("#pragma once\n#define VERSION 1000\n")
    run("ninja", "-C", "build")
    assert run("build/program") == "1000"
    assert "Building" not in run("ninja", "-C", "build")
