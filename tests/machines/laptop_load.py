"""Runs clients.py on a machine."""

import contextlib
import pathlib
import select
import sys
import time

USUAL_KINDS = "Tables,Log,Files,Jobs,Swarms,Applications,Ethereum,Bitcoin"


@contextlib.contextmanager
def load_from(laptop, command, hosts, kinds=USUAL_KINDS):
    """Gives a function of a host and an occasion, which waits until all clients go on there. At the end all that was
    acknowledged must be there. `command` is a line for the shell that runs `asterism`, with {} for its words."""
    began = time.monotonic()
    with laptop.start(sys.executable, pathlib.Path(__file__).with_name("clients.py"), command, kinds, *hosts) as clients:
        def ask(line, occasion):
            print(line, file=clients.stdin, flush=True)
            assert select.select([clients.stdout], [], [], 600)[0], f"the clients do not answer {occasion}"
            answer = clients.stdout.readline()
            assert answer, f"the clients failed {occasion}: see the standard error"
            print(f"{time.monotonic() - began:4.0f} s, {occasion}: {answer}", end="", flush=True)

        try:
            ask(hosts[0], "at first")
            yield ask
            ask("finish", "at the end")
        finally:
            clients.kill()
