"""ceph/s3-tests against one node with logins. Opt-in: ASTERISM_S3_TESTS names the suite's folder (at commit 8f0ae7b), and
ASTERISM_S3_PYTHON a Python that has its requirements.txt. ASTERISM_S3_TLS=1 runs it over TLS. The suite reaches only the
endpoint that it is given: the other URLs in it are names of groups, origins and comments."""

import ast
import os
import pathlib
import re
import subprocess
import xml.etree.ElementTree

import pytest

from s3 import access_key, guarded_cluster

# The core is what is left of test_s3.py without these.
OTHER_MARKS = "fails_on_aws|encryption|sse_s3|bucket_encryption|bucket_logging|lifecycle.*|bucket_policy|object_ownership|" \
              "cloud_.*|iam_.*"
OTHER_NAMES = "policy|public_block|block_public|ignore_public|logging|torrent|version|delete_marker|current_|acl|access_bucket|" \
              "anon|_tag|cors|object_lock|post_object|tenant|owner|not_owned|raw_get_bucket_gone|raw_get_object_gone|" \
              "delete_key_bucket_gone"
FILE_AND_DIRECTORY = "a key is a path, so a bucket cannot hold both foo/bar and foo/bar/xyzzy"
MISSING_PART = "it wants Ceph's 400 InvalidPart for a part beyond the last, and gets AWS's 416 InvalidPartNumber"
EXPECTED_FAILURES = {
    "test_bucket_list_delimiter_basic": FILE_AND_DIRECTORY,
    "test_bucket_listv2_delimiter_basic": FILE_AND_DIRECTORY,
    "test_bucket_list_prefix_unreadable": "it wants Ceph's unencoded Prefix; AWS encodes it, and boto3 does not decode it",
    "test_multipart_get_part": MISSING_PART,
    "test_multipart_single_get_part": MISSING_PART,
    "test_non_multipart_get_part": MISSING_PART,
    "test_100_continue": "it needs the ACL public-read-write, and nobody writes without a signature",
    "test_multipart_resend_first_finishes_last": "it completes an upload with part 1 named twice, which is refused",
    "test_object_read_unreadable": "it wants Ceph's 400 for a key that is valid UTF-8, and gets 404",
    "test_object_set_get_unicode_metadata": "it sends UTF-8 and reads Latin-1; the bytes come back unchanged",
}
USERS = {"s3 main": "main", "s3 alt": "alt", "s3 tenant": "tenant", "iam": "main", "iam root": "main", "iam alt root": "alt"}


def core_tests(source):
    for function in ast.parse(source.read_text()).body:
        if isinstance(function, ast.FunctionDef) and function.name.startswith("test_"):
            marks = [ast.unparse(each).partition("(")[0].rpartition(".")[2] for each in function.decorator_list]
            if not any(re.fullmatch(OTHER_MARKS, mark) for mark in marks) and not re.search(OTHER_NAMES, function.name):
                yield function.name


def configuration(cluster, is_secure):
    node = cluster.nodes[0]
    text = f"[DEFAULT]\nhost = {node['address']}\nport = {node['s3']}\nis_secure = {is_secure}\nssl_verify = False\n[fixtures]\n"
    for section, role in USERS.items():
        key, secret = access_key(cluster, role)
        text += f"[{section}]\naccess_key = {key}\nsecret_key = {secret}\nuser_id = {role}\ndisplay_name = {role}\n" \
                f"email = {role}@example.invalid\ntenant = tenant\napi_name = here\n"
    return text


def run_suite(tmp_path, selected):
    """The names of the tests that have passed."""
    folder, is_secure = pathlib.Path(os.environ["ASTERISM_S3_TESTS"]), os.environ.get("ASTERISM_S3_TLS") == "1"
    with guarded_cluster(tmp_path, sorted(set(USERS.values())), **({"tls": True} if is_secure else {})) as cluster:
        (tmp_path / "s3tests.conf").write_text(configuration(cluster, is_secure))
        subprocess.run([os.environ.get("ASTERISM_S3_PYTHON", "python3"), "-m", "pytest", "-q", "--tb=short", "--disable-warnings",
                        "-p", "no:cacheprovider", f"--junitxml={tmp_path / 'report.xml'}",
                        *(f"s3tests/functional/test_s3.py::{name}" for name in selected)],
                       cwd=folder, env={**os.environ, "S3TEST_CONF": str(tmp_path / "s3tests.conf")})
    cases = xml.etree.ElementTree.parse(tmp_path / "report.xml").iter("testcase")
    return {case.get("name") for case in cases if len(case) == 0}


def test_the_core_passes_but_for_known_reasons(tmp_path):
    if "ASTERISM_S3_TESTS" not in os.environ:
        pytest.skip("ASTERISM_S3_TESTS is not set")
    core = set(core_tests(pathlib.Path(os.environ["ASTERISM_S3_TESTS"], "s3tests/functional/test_s3.py")))
    passed = run_suite(tmp_path, sorted(core))
    print(f"{len(passed)} of the {len(core)} tests of the core pass")
    assert core - passed == set(EXPECTED_FAILURES)
