"""Finds the suites that the tests' marks declare (docs/internals/testing.md). It reads the sources and imports no test.

As a program it prints the suites as commands for ctest: suites.py BUILD-FOLDER LACKING-SERVICES CONFIGURATION"""

import ast
import dataclasses
import pathlib
import sys
from collections.abc import Collection, Iterator

TESTS = pathlib.Path(__file__).resolve().parents[1]
TIERS = ("quick", "long", "extra")
MARKS = {"quick": "quick(seconds, ...): runs in `./asterism test`",
         "long": "long(seconds, ...): runs in `./asterism test --long`, as tests without a tier do",
         "extra": "extra(seconds, ...): runs in `./asterism test --extra`",
         "needs": "needs(service, ...): left out in a build that lacks one of these services, or any with `all`"}
# Pytest's last line when every selected test was skipped.
ALL_SKIPPED = "\n[0-9]+ skipped(, [0-9]+ (deselected|warnings?))* in "


@dataclasses.dataclass(frozen=True)
class Mark:
    """A tier's mark and its arguments. The defaults are those of a file without a mark."""
    tier: str = "long"
    seconds: int = 10
    alone: bool = False
    lock: str = ""
    prints: bool = False
    program: str = "asterism"


@dataclasses.dataclass
class Suite:
    """The tests of one file that run in one process. Its marks agree in `tier`."""
    name: str
    path: pathlib.Path
    needs: list[str]
    marks: list[Mark]

    @property
    def tier(self) -> str:
        return self.marks[0].tier

    @property
    def seconds(self) -> int:
        return sum(mark.seconds for mark in self.marks)

    @property
    def runs_alone(self) -> bool:
        return self.tier == "extra" or any(mark.alone for mark in self.marks)


def lacks(needs: Collection[str], lacking: str) -> bool:
    """Returns whether one of the needed services is in `lacking`, which has commas between its names."""
    return bool(lacking) and any(service == "all" or service in lacking.split(",") for service in needs)


def suite_name(path: pathlib.Path, of_file: Mark, of_test: Mark) -> str:
    parts = [path.parent.name, path.stem.removeprefix("test_")]
    if of_test.tier != of_file.tier:
        parts.append(of_test.tier)
    elif of_test.alone and not of_file.alone:
        parts.append("alone")
    return ".".join(parts)


def written_marks(node: ast.AST) -> Iterator[tuple[str, ast.Call]]:
    """Yields the name and the call of each `pytest.mark.NAME` below the node. A bare mark is a call without arguments."""
    call = node if isinstance(node, ast.Call) else None
    match call.func if call else node:
        case ast.Attribute(value=ast.Attribute(value=ast.Name(id="pytest"), attr="mark"), attr=name) as mark:
            yield name, call or ast.Call(mark, [], [])
            children: list[ast.AST] = [*call.args, *call.keywords] if call else []
        case _:
            children = list(ast.iter_child_nodes(node))
    for child in children:
        yield from written_marks(child)


def tier_marks(statements: list[ast.stmt]) -> list[Mark]:
    return [Mark(name, **{str(keyword.arg): ast.literal_eval(keyword.value) for keyword in call.keywords})
            for statement in statements for name, call in written_marks(statement) if name in TIERS]


def suites_of(path: pathlib.Path) -> list[Suite]:
    body = ast.parse(path.read_text(), path).body
    of_module: list[ast.stmt] = [each for each in body
                                 if isinstance(each, ast.Assign) and ast.unparse(each.targets[0]) == "pytestmark"]
    needs = [ast.literal_eval(service) for statement in of_module for name, call in written_marks(statement)
             if name == "needs" for service in call.args]
    of_file, = tier_marks(of_module) or [Mark()]
    suites: dict[str, Suite] = {}
    for mark in of_file, *tier_marks([each for each in body if each not in of_module]):
        name = suite_name(path, of_file, mark)
        suites.setdefault(name, Suite(name, path, needs, [])).marks.append(mark)
    return list(suites.values())


def all_suites() -> list[Suite]:
    return [suite for path in sorted(TESTS.rglob("test_*.py")) for suite in suites_of(path)]


def ctest_commands(suite: Suite, build: str, lacking: str) -> str:
    command = ["/usr/bin/python3", "-m", "pytest", "-q", "-p", "no:cacheprovider", suite.path.relative_to(TESTS.parent),
               f"--suite={suite.name}", *(["-s"] if any(mark.prints for mark in suite.marks) else [])]
    environment = [f"ASTERISM={build}/{suite.marks[0].program}", f"ASTERISM_BUILD={build}", "PYTHONDONTWRITEBYTECODE=1"]
    if suite.tier == "quick":
        environment += [f"ASTERISM_LACKING={lacking}", "ASTERISM_FORBIDS_HOLDS=1"]
    properties = {"WORKING_DIRECTORY": TESTS.parent,
                  "ENVIRONMENT": ";".join(environment),
                  "LABELS": ";".join({suite.path.parent.name: None, suite.tier: None}),
                  "COST": suite.seconds,
                  # The constant allows for the first installation of clients, and the factor for a busy machine.
                  "TIMEOUT": 600 + 4 * suite.seconds,
                  "RUN_SERIAL": suite.runs_alone,
                  "RESOURCE_LOCK": ";".join(mark.lock for mark in suite.marks if mark.lock)}
    if suite.tier == "extra":
        properties["SKIP_REGULAR_EXPRESSION"] = ALL_SKIPPED.replace("\n", "\\n")
    words = " ".join(f'"{word}"' for word in command)
    settings = " ".join(f'{key} "{value}"' for key, value in properties.items() if value)
    return f"add_test({suite.name} {words})\nset_tests_properties({suite.name} PROPERTIES {settings})"


def main(build: str, lacking: str, configuration: str) -> None:
    tiers = ["quick"] if lacking else TIERS if configuration == "extra" else ["quick", "long"]
    for suite in all_suites():
        if suite.tier in tiers and not lacks(suite.needs, lacking):
            print(ctest_commands(suite, build, lacking))


if __name__ == "__main__":
    main(*sys.argv[1:])
