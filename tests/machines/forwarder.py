"""Forwards TCP ports, as a container engine does. Arguments: the address to listen on, the target host, the ports."""

import asyncio
import contextlib
import functools
import sys


async def copy(reader, writer):
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


async def forward(host, port, reader, writer):
    with contextlib.closing(writer), contextlib.suppress(OSError):
        target_reader, target_writer = await asyncio.open_connection(host, port)
        await asyncio.gather(copy(reader, target_writer), copy(target_reader, writer))


async def main(address, host, *ports):
    servers = [await asyncio.start_server(functools.partial(forward, host, port), address, port) for port in ports]
    print("forwarding", flush=True)
    await asyncio.gather(*(server.serve_forever() for server in servers))


asyncio.run(main(*sys.argv[1:]))
