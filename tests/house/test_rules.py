"""The rules of the house (rules.py, symbols.py) against this checkout."""

import pathlib
import subprocess

import pytest

import rules
import symbols

pytestmark = [pytest.mark.quick(seconds=20), pytest.mark.needs("all")]


def nothing(wrong):
    assert not wrong, "\n" + "\n".join(wrong)


@pytest.mark.parametrize("rule", [
    rules.wrong_includes, rules.wrong_runtimes, rules.impure_codecs, rules.folders_without_readme, rules.wrong_map,
    rules.broken_links, rules.dead_citations, rules.wrong_sizes, rules.forbidden_words, rules.circular_directories,
    rules.beyond_the_front, rules.handmade_nodes, rules.protocol_in_the_log, rules.unreached_pages, rules.long_pages,
    rules.old_level_gates, rules.levels_in_the_manual, rules.wrong_marks],
    ids=lambda rule: rule.__name__)
def test_rule(tree, rule):
    nothing(rule(tree))


def test_private_names_differ_within_a_unit(tree, build):
    units = rules.units_of(tree, build)
    assert len(units) > len(rules.ORDER)
    nothing(rules.colliding_names(tree, units))


def test_a_header_behind_the_front_rebuilds_a_third_at_most(tree, build):
    shares = rules.rebuilt_shares(tree, rules.units_of(tree, build), rules.BEHIND_THE_FRONT)
    print({header: round(share, 2) for header, share in shares.items()})
    assert 0 < max(shares.values()) <= 1 / 3


def frozen(name):
    listed = (pathlib.Path(__file__).parent / name).read_text().splitlines()
    return {key: int(lines) for key, lines in (line.rsplit(" ", 1) for line in listed if line)}


def test_functions_are_short(tree):
    nothing(rules.long_functions(tree, frozen("long_functions.txt")))


def test_only_the_real_runtime_reaches_the_system(tree, build):
    """Every folder's library was built, needs no symbol that is a door, and every allowance is in use."""
    wrong = []
    for folder in [*rules.ORDER, "front/command", "front/formats", "front/sql"]:
        name = folder.rpartition("/")[2]
        archive = build / "src" / folder / f"libasterism_{name}.a"
        if name == "runtime":
            continue
        if not archive.exists():
            wrong.append(f"{archive} was not built")
            continue
        wrong += symbols.banned_calls(name, archive) + symbols.unused_allowances(name, archive)
    nothing(wrong)


def test_services_are_named_in_few_places(tree):
    nothing(rules.named_services(tree, frozen("named_services.txt")))


def test_stored_numbers_stay(tree):
    nothing(rules.changed_numbers(tree, tree.text("tests/house/stored_numbers.txt")))


def test_sources_are_formatted(tree):
    run = subprocess.run(["clang-format-19", "--dry-run", "-Werror", *tree.sources()], cwd=tree.root,
                         capture_output=True, text=True)
    wrong = {line.split(":")[0] for line in run.stderr.splitlines() if "error:" in line}
    assert run.returncode == 0, "clang-format-19 -i " + " ".join(sorted(wrong))


def test_commit_subjects_name_an_area(tree):
    if not (tree.root / ".git").exists():
        pytest.skip("this is no git checkout, so there are no commits to look at")
    log = subprocess.run(["git", "log", "--no-merges", "-n", "200", "--format=%s"], cwd=tree.root, capture_output=True,
                         text=True, check=True)
    nothing(rules.wrong_subjects(log.stdout.splitlines()))
