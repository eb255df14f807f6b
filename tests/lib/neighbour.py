"""neighbour.py PID HOST PORT: sends Redis's PING to a node until its own input ends. Prints the most processor time of
the node's event loop, in milliseconds, that has passed during one. A thread of the test would wait for the interpreter's
lock, and overstate that."""

import contextlib
import os
import select
import socket
import sys


def loop_ns(pid):
    with open(f"/proc/{pid}/task/{pid}/schedstat") as counters:
        return int(counters.read().split()[0])


def main(pid, host, port):
    longest_ns = 0
    # The time for which this process waits for a processor counts too, so it goes first where it may.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    with socket.create_connection((host, int(port)), timeout=120) as node, node.makefile("rb") as replies:
        print("connected", flush=True)
        while not select.select([sys.stdin], [], [], 0.005)[0]:
            before_ns = loop_ns(pid)
            node.sendall(b"PING\r\n")
            assert replies.readline() == b"+PONG\r\n"
            longest_ns = max(longest_ns, loop_ns(pid) - before_ns)
    print(longest_ns // 1_000_000)


if __name__ == "__main__":
    main(*sys.argv[1:])
