"""A plugin of pytest for LocalStack's tests: answers are compared without four fields that
docs/internals/queues-corner-cases.md names as absent, and
without SqsManagedSseEnabled, which is true at AWS and false here. So the rest of each answer counts."""

import pytest

ABSENT = ["$..Signature", "$..SignatureVersion", "$..SigningCertURL", "$..EffectiveDeliveryPolicy", "$..SqsManagedSseEnabled"]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        item.add_marker(pytest.mark.skip_snapshot_verify(paths=ABSENT))
