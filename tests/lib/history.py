"""The simulator's checkers, for histories of real clients. tests/fault/check_history.cc describes the lines."""

import os
import subprocess


def judge(history):
    checker = os.path.join(os.environ["ASTERISM_BUILD"], "tests", "check_history")
    return subprocess.run([checker], input="\n".join(history), stdout=subprocess.PIPE, text=True, timeout=60)
