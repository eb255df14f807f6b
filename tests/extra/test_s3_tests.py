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

pytestmark = pytest.mark.extra(seconds=450, prints=True)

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
# Flat buckets also run the tests with these names, but for those with the marks.
FLAT_NAMES = "version|delete_marker|current_|object_lock|policy|lifecycle|_tag|sse_s3|bucket_encryption|" \
             "public_block|block_public|ignore_public"
ABSENT_MARKS = "fails_on_aws|bucket_logging|lifecycle_(expiration|transition)|object_ownership|cloud_.*|iam_.*"
ABSENT_NAMES = "tenant|logging|kms|sse_c|_enc$"
OTHER_ACL = "it needs an ACL other than private and public-read"
OWN_OBJECT = "it wants the writer to own an object, which belongs to the bucket's owner"
OF_ACCOUNT = "its principal is an account, and the cluster has none"
FLAT_FAILURES = {name: reason for name, reason in EXPECTED_FAILURES.items() if reason != FILE_AND_DIRECTORY} | {
    "test_bucket_policy_acl": OTHER_ACL,
    "test_bucketv2_policy_acl": OTHER_ACL,
    "test_bucket_policy_put_obj_grant": OTHER_ACL,
    "test_get_authpublic_acl_bucket_policy_status": OTHER_ACL,
    "test_post_object_tags_anonymous_request": OTHER_ACL,
    "test_bucket_policy_put_obj_copy_source": OWN_OBJECT,
    "test_bucket_policy_put_obj_copy_source_meta": OWN_OBJECT,
    "test_bucket_policy_put_obj_request_obj_tag": "it adds its header to another client than the one that writes",
    "test_bucket_policy_set_condition_operator_end_with_IfExists": "it wants the owner refused where no Allow applies",
    "test_get_nonpublicpolicy_principal_bucket_policy_status": OF_ACCOUNT,
    "test_block_public_policy_with_principal": OF_ACCOUNT,
    "test_delete_marker_nonversioned": "it wants Ceph's x-amz-delete-marker: false for a key that is missing",
    "test_lifecycle_get_no_id": "it wants an ID made up for a rule that has none",
    "test_lifecycle_transition_set_invalid_date": "transitions are absent, so it gets 501 and not 400",
}
USERS = {"s3 main": "main", "s3 alt": "alt", "s3 tenant": "tenant", "iam": "main", "iam root": "main", "iam alt root": "alt"}


def tests_without(marks_left_out, names_left_out):
    source = pathlib.Path(os.environ["ASTERISM_S3_TESTS"], "s3tests/functional/test_s3.py")
    for function in ast.parse(source.read_text()).body:
        if isinstance(function, ast.FunctionDef) and function.name.startswith("test_"):
            marks = [ast.unparse(each).partition("(")[0].rpartition(".")[2] for each in function.decorator_list]
            if not any(re.fullmatch(marks_left_out, mark) for mark in marks) and not re.search(names_left_out, function.name):
                yield function.name


def configuration(cluster, is_secure):
    node = cluster.nodes[0]
    text = f"[DEFAULT]\nhost = {node['address']}\nport = {node['s3']}\nis_secure = {is_secure}\nssl_verify = False\n[fixtures]\n"
    for section, role in USERS.items():
        key, secret = access_key(cluster, role)
        text += f"[{section}]\naccess_key = {key}\nsecret_key = {secret}\nuser_id = {role}\ndisplay_name = {role}\n" \
                f"email = {role}@example.invalid\ntenant = tenant\napi_name = here\n"
    return text


def run_suite(tmp_path, selected, **options):
    """The names of the tests that have passed."""
    folder, is_secure = pathlib.Path(os.environ["ASTERISM_S3_TESTS"]), os.environ.get("ASTERISM_S3_TLS") == "1"
    with guarded_cluster(tmp_path, sorted(set(USERS.values())), **options, **({"tls": True} if is_secure else {})) as cluster:
        (tmp_path / "s3tests.conf").write_text(configuration(cluster, is_secure))
        subprocess.run([os.environ.get("ASTERISM_S3_PYTHON", "python3"), "-m", "pytest", "-q", "--tb=short", "--disable-warnings",
                        "-p", "no:cacheprovider", f"--junitxml={tmp_path / 'report.xml'}",
                        *(f"s3tests/functional/test_s3.py::{name}" for name in selected)],
                       cwd=folder, env={**os.environ, "S3TEST_CONF": str(tmp_path / "s3tests.conf")})
    cases = xml.etree.ElementTree.parse(tmp_path / "report.xml").iter("testcase")
    return {case.get("name") for case in cases if len(case) == 0}


@pytest.fixture(autouse=True)
def suite():
    if "ASTERISM_S3_TESTS" not in os.environ:
        pytest.skip("ASTERISM_S3_TESTS is not set")


def test_the_core_passes_but_for_known_reasons(tmp_path):
    core = set(tests_without(OTHER_MARKS, OTHER_NAMES))
    passed = run_suite(tmp_path, sorted(core))
    print(f"{len(passed)} of the {len(core)} tests of the core pass")
    assert core - passed == set(EXPECTED_FAILURES)


def test_flat_buckets_pass_versions_locks_policies_and_lifecycles_too(tmp_path):
    selected = set(tests_without(OTHER_MARKS, OTHER_NAMES))
    selected |= {name for name in tests_without(ABSENT_MARKS, ABSENT_NAMES) if re.search(FLAT_NAMES, name)}
    passed = run_suite(tmp_path, sorted(selected), s3_flat_buckets="true")
    print(f"{len(passed)} of {len(selected)} tests pass on flat buckets")
    assert selected - passed == set(FLAT_FAILURES)
