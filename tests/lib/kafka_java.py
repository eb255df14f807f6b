"""Apache Kafka's own programs, unmodified: broker, tools, Streams, Connect and MirrorMaker. They need java, and once mvn
and the network: the jars are installed into the build folder."""

import contextlib
import os
import pathlib
import shutil
import subprocess
from typing import Iterator

from cluster import ROOT

BUILD = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release"))
JARS = BUILD / "kafka-jars"
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Dlog4j2.level=WARN"]


def install_jars(pom: pathlib.Path = pathlib.Path(__file__).with_suffix(".xml"), folder: pathlib.Path = JARS) -> None:
    """Installs again when the pom has changed."""
    installed = folder / "pom.xml"
    if installed.exists() and installed.read_text() == pom.read_text():
        return
    shutil.rmtree(folder, ignore_errors=True)
    subprocess.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={folder}"],
                   check=True, timeout=600)
    shutil.copy(pom, installed)


def java_command(*arguments: object) -> list[str]:
    return [*JAVA, "-cp", str(JARS / "*"), *map(str, arguments)]


@contextlib.contextmanager
def java(*arguments: object) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a class or a source file until the block ends."""
    with subprocess.Popen(java_command(*arguments)) as process:
        try:
            yield process
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(60)
            process.kill()


def write_properties(path: pathlib.Path, properties: dict[str, object]) -> pathlib.Path:
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
    return path
