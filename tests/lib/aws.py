"""Clients of SQS and SNS: Debian's boto3, which speaks the query form."""

import json

import boto3
import botocore.config
import botocore.exceptions
import pytest

from cluster import wait_until

# For the programs that a test starts: no credentials are looked for elsewhere.
ENVIRONMENT = {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": "any", "AWS_DEFAULT_REGION": "eu-west-1",
               "AWS_EC2_METADATA_DISABLED": "true", "AWS_PAGER": ""}


def endpoint(cluster, node=0):
    return f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['sqs']}"


def client(service, cluster, node=0, key=("any", "any"), read_timeout=60, authority=None):
    """It neither retries nor checks parameters. With the file of an authority it uses TLS."""
    config = botocore.config.Config(retries={"total_max_attempts": 1}, parameter_validation=False, read_timeout=read_timeout)
    url = endpoint(cluster, node).replace("http:", "https:" if authority else "http:")
    return boto3.client(service, endpoint_url=url, region_name="eu-west-1", aws_access_key_id=key[0],
                        aws_secret_access_key=key[1], config=config, verify=authority)


def code_of(call, **parameters):
    with pytest.raises(botocore.exceptions.ClientError) as refused:
        call(**parameters)
    return refused.value.response["Error"]["Code"]


class Queue:
    """The actions of SQS, without their QueueUrl."""

    def __init__(self, sqs, name, **attributes):
        self.sqs = sqs
        texts = {key: value if isinstance(value, str) else json.dumps(value) for key, value in attributes.items()}
        self.url = sqs.create_queue(QueueName=name, Attributes=texts)["QueueUrl"]
        self.arn = self.attributes()["QueueArn"]

    def __getattr__(self, action):
        return lambda **parameters: getattr(self.sqs, action)(QueueUrl=self.url, **parameters)

    def attributes(self):
        return self.get_queue_attributes(AttributeNames=["All"])["Attributes"]

    def counts(self):
        """Ready, in flight and delayed."""
        found = self.attributes()
        return [int(found["ApproximateNumberOfMessages" + kind]) for kind in ("", "NotVisible", "Delayed")]

    def receive(self, **parameters):
        parameters = {"MaxNumberOfMessages": 10, "AttributeNames": ["All"], "MessageAttributeNames": ["All"], **parameters}
        return self.receive_message(**parameters).get("Messages", [])

    def next(self, **parameters):
        return wait_until(lambda: self.receive(WaitTimeSeconds=5, MaxNumberOfMessages=1, **parameters), 30, "a message")[0]

    def bodies(self, **parameters):
        return [message["Body"] for message in self.receive(**parameters)]
