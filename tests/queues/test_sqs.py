"""SQS as its documentation has it, with Debian's boto3. Each queue is used through two nodes."""

import concurrent.futures
import hashlib
import json
import struct
import time

import pika
import pytest
import requests

from aws import Queue, client, code_of, endpoint
from cluster import wait_until
from queues import confirming, next_message

FIFO = {"FifoQueue": True, "ContentBasedDeduplication": True}


@pytest.fixture(scope="module")
def sqs(cluster):
    return client("sqs", cluster, 0)


@pytest.fixture(scope="module")
def other(cluster):
    return client("sqs", cluster, 2)


def test_a_message_comes_with_its_attributes_and_digests(sqs, other):
    body = "<é> & \"\r\n😀"
    attributes = {"size": {"DataType": "Number.cm", "StringValue": "1.5"},
                  "Raw": {"DataType": "Binary", "BinaryValue": b"\0\xff"}}
    parts = [b"Raw", b"Binary", b"\0\xff", b"size", b"Number.cm", b"1.5"]
    marks = [b"", b"", b"\2", b"", b"", b"\1"]
    digested = b"".join(mark + struct.pack(">I", len(part)) + part for mark, part in zip(marks, parts))
    sent = Queue(sqs, "plain").send_message(MessageBody=body, MessageAttributes=attributes)
    queue = Queue(other, "plain")
    got = queue.next()
    assert (got["Body"], got["MessageAttributes"], got["MessageId"]) == (body, attributes, sent["MessageId"])
    assert got["MD5OfBody"] == sent["MD5OfMessageBody"] == hashlib.md5(body.encode()).hexdigest()
    assert got["MD5OfMessageAttributes"] == sent["MD5OfMessageAttributes"] == hashlib.md5(digested).hexdigest()
    assert got["Attributes"]["ApproximateReceiveCount"] == "1"
    assert abs(int(got["Attributes"]["SentTimestamp"]) / 1000 - time.time()) < 60
    assert queue.counts() == [0, 1, 0] and queue.receive() == []
    queue.change_message_visibility(ReceiptHandle=got["ReceiptHandle"], VisibilityTimeout=0)
    again = queue.next(MessageAttributeNames=["si.*"])
    assert list(again["MessageAttributes"]) == ["size"] and again["Attributes"]["ApproximateReceiveCount"] == "2"
    assert again["Attributes"]["ApproximateFirstReceiveTimestamp"] == got["Attributes"]["ApproximateFirstReceiveTimestamp"]
    queue.delete_message(ReceiptHandle=got["ReceiptHandle"])
    assert queue.counts() == [0, 0, 0]


def test_the_long_poll_of_a_worker_that_has_gone_takes_nothing(cluster, sqs):
    queue = Queue(sqs, "deserted")
    with pytest.raises(requests.ReadTimeout):
        requests.post(queue.url, data={"Action": "ReceiveMessage", "WaitTimeSeconds": 20}, timeout=0.3)
    queue.send_message(MessageBody="x")
    assert queue.next()["Attributes"]["ApproximateReceiveCount"] == "1"


def test_delays_visibility_and_long_polls_take_their_times(sqs, other):
    queue, elsewhere = Queue(sqs, "timed", DelaySeconds=1, VisibilityTimeout=1), Queue(other, "timed")
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        polls = [pool.submit(elsewhere.bodies, WaitTimeSeconds=4, VisibilityTimeout=60, MaxNumberOfMessages=1) for _ in range(5)]
        began = time.monotonic()
        for body in "abc":
            queue.send_message(MessageBody=body)
        queue.send_message(MessageBody="late", DelaySeconds=900)
        next(concurrent.futures.as_completed(polls))
        assert 0.9 < time.monotonic() - began
        assert sorted(body for poll in polls for body in poll.result()) == ["a", "b", "c"]
    queue.send_message(MessageBody="at once", DelaySeconds=0)
    assert queue.counts() == [1, 3, 1] and queue.bodies() == ["at once"]
    assert elsewhere.next()["Attributes"]["ApproximateReceiveCount"] == "2"
    queue.purge_queue()
    assert queue.counts() == [0, 0, 0]


def test_a_group_has_one_receiver_and_duplicates_are_dropped(sqs, other):
    queue, elsewhere = Queue(sqs, "orders.fifo", **FIFO), Queue(other, "orders.fifo", **FIFO)
    sent = [queue.send_message(MessageBody=body, MessageGroupId=body[0]) for body in ("a1", "b1", "a2", "a3", "b2")]
    assert [each["SequenceNumber"] for each in sent] == sorted({each["SequenceNumber"] for each in sent})
    assert elsewhere.send_message(MessageBody="a1", MessageGroupId="c")["MessageId"] == sent[0]["MessageId"]
    first = queue.receive(MaxNumberOfMessages=2, ReceiveRequestAttemptId="try")
    assert [each["Body"] for each in first] == ["a1", "a2"]
    assert elsewhere.receive(MaxNumberOfMessages=2, ReceiveRequestAttemptId="try") == first
    assert elsewhere.bodies() == ["b1", "b2"]
    queue.delete_message(ReceiptHandle=first[0]["ReceiptHandle"])
    assert queue.bodies() == []
    queue.change_message_visibility(ReceiptHandle=first[1]["ReceiptHandle"], VisibilityTimeout=0)
    assert code_of(queue.delete_message, ReceiptHandle=first[1]["ReceiptHandle"]) == "InvalidParameterValue"
    assert elsewhere.bodies() == ["a2", "a3"]


def test_dead_letters_move_and_are_moved_back(sqs, other):
    dead = Queue(sqs, "dead")
    work = Queue(sqs, "work", RedrivePolicy={"deadLetterTargetArn": dead.arn, "maxReceiveCount": "2"}, VisibilityTimeout=0)
    sent = work.send_message(MessageBody="poison")
    assert [work.bodies() for _ in range(3)] == [["poison"], ["poison"], []]
    got = dead.next(VisibilityTimeout=0)
    assert (got["MessageId"], got["Attributes"]["DeadLetterQueueSourceArn"]) == (sent["MessageId"], work.arn)
    assert dead.list_dead_letter_source_queues()["queueUrls"] == [work.url]

    def act(action, **parameters):
        """Debian's boto3 lacks these actions."""
        return requests.post(other.meta.endpoint_url, json={"SourceArn": dead.arn, **parameters}, timeout=60,
                             headers={"X-Amz-Target": "AmazonSQS." + action}).json()

    assert act("StartMessageMoveTask")["TaskHandle"]
    wait_until(lambda: act("ListMessageMoveTasks")["Results"][0]["Status"] == "COMPLETED", 30, "the task")
    assert dead.counts() == [0, 0, 0] and work.counts() == [1, 0, 0]
    back = work.next()
    assert back["Attributes"]["ApproximateReceiveCount"] == "1" and back["MessageId"] != sent["MessageId"]
    dead.delete_queue()
    assert [work.bodies() for _ in range(3)] == [["poison"]] * 3


def test_a_node_learns_that_a_queue_was_changed_or_made_anew(sqs, other):
    queue, elsewhere = Queue(sqs, "changing", MaximumMessageSize=1024), Queue(other, "changing")
    assert code_of(queue.send_message, MessageBody="x" * 2000) == "InvalidParameterValue"
    elsewhere.set_queue_attributes(Attributes={"MaximumMessageSize": "4000"})
    queue.send_message(MessageBody="x" * 2000)
    elsewhere.set_queue_attributes(Attributes={"MaximumMessageSize": "1024"})
    assert code_of(queue.send_message, MessageBody="x" * 2000) == "InvalidParameterValue"
    handle = queue.next()["ReceiptHandle"]
    elsewhere.delete_queue()
    assert code_of(queue.receive) == "AWS.SimpleQueueService.NonExistentQueue"
    Queue(other, "changing").send_message(MessageBody="new")
    assert queue.bodies(VisibilityTimeout=0) == ["new"]
    assert code_of(queue.delete_message, ReceiptHandle=handle) == "ReceiptHandleIsInvalid"
    assert queue.counts() == [1, 0, 0]


def test_batches_fail_entry_by_entry(sqs):
    queue = Queue(sqs, "batches")
    sent = queue.send_message_batch(Entries=[{"Id": "good", "MessageBody": "x"}, {"Id": "bad", "MessageBody": "\1"}])
    assert [each["Id"] for each in sent["Successful"]] == ["good"]
    assert [(each["Id"], each["Code"]) for each in sent["Failed"]] == [("bad", "InvalidMessageContents")]
    deleted = queue.delete_message_batch(Entries=[{"Id": "a", "ReceiptHandle": "none"},
                                                  {"Id": "b", "ReceiptHandle": queue.next()["ReceiptHandle"]}])
    assert (deleted["Failed"][0]["Code"], deleted["Successful"]) == ("ReceiptHandleIsInvalid", [{"Id": "b"}])


def test_queues_are_listed_and_tagged(sqs):
    urls = [sqs.create_queue(QueueName=f"listed{number}", tags={"n": str(number)})["QueueUrl"] for number in range(5)]
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix="listed", PaginationConfig={"PageSize": 2})
    assert [page["QueueUrls"] for page in pages] == [urls[:2], urls[2:4], urls[4:]]
    sqs.tag_queue(QueueUrl=urls[1], Tags={"team": "a<b"})
    sqs.untag_queue(QueueUrl=urls[1], TagKeys=["n"])
    assert sqs.list_queue_tags(QueueUrl=urls[1])["Tags"] == {"team": "a<b"}


def entries(*ids, body="x"):
    return {"Entries": [{"Id": str(each), "MessageBody": body} for each in ids]}


@pytest.mark.parametrize("name, action, parameters, code", [
    ("a", "send_message", {"MessageBody": ""}, "MissingParameter"),
    ("a", "send_message", {"MessageBody": "x" * (1 << 20) + "x"}, "InvalidParameterValue"),
    ("a", "send_message", {"MessageBody": "x", "DelaySeconds": 901}, "InvalidParameterValue"),
    ("a", "send_message", {"MessageBody": "x", "MessageDeduplicationId": "d"}, "InvalidParameterValue"),
    ("a", "send_message", {"MessageBody": "x", "MessageAttributes": {"n": {"DataType": "Number", "StringValue": "one"}}},
     "InvalidParameterValue"),
    ("a.fifo", "send_message", {"MessageBody": "x"}, "MissingParameter"),
    ("a.fifo", "send_message", {"MessageBody": "x", "MessageGroupId": "g"}, "InvalidParameterValue"),
    ("a", "send_message_batch", entries(), "AWS.SimpleQueueService.EmptyBatchRequest"),
    ("a", "send_message_batch", entries(1, 1), "AWS.SimpleQueueService.BatchEntryIdsNotDistinct"),
    ("a", "send_message_batch", entries(*range(11)), "AWS.SimpleQueueService.TooManyEntriesInBatchRequest"),
    ("a", "send_message_batch", entries(1, 2, body="x" * 600_000), "AWS.SimpleQueueService.BatchRequestTooLong"),
    ("a", "receive_message", {"MaxNumberOfMessages": 11}, "InvalidParameterValue"),
    ("a", "receive_message", {"WaitTimeSeconds": 21}, "InvalidParameterValue"),
    ("a", "get_queue_attributes", {"AttributeNames": ["Colour"]}, "InvalidAttributeName"),
    ("a", "set_queue_attributes", {"Attributes": {"VisibilityTimeout": "43201"}}, "InvalidAttributeValue"),
    ("a", "set_queue_attributes", {"Attributes": {"RedrivePolicy": json.dumps(
        {"deadLetterTargetArn": "arn:aws:sqs:eu-west-1:000000000000:none", "maxReceiveCount": 1})}}, "InvalidParameterValue"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_invalid_requests(sqs, name, action, parameters, code):
    queue = Queue(sqs, name, FifoQueue=name.endswith(".fifo"))
    assert code_of(getattr(queue, action), **parameters) == code


def test_invalid_queues(sqs):
    Queue(sqs, "taken", DelaySeconds=5)
    assert code_of(sqs.create_queue, QueueName="taken", Attributes={"DelaySeconds": "6"}) == "QueueAlreadyExists"
    assert {code_of(sqs.create_queue, QueueName=name) for name in ("a/b", "x" * 81, "plain.fifo")} == {"InvalidParameterValue"}


def test_amqp_and_sqs_share_their_queues(cluster, sqs):
    queue, channel = Queue(sqs, "shared"), confirming(cluster, 1)
    channel.queue_declare("shared", durable=True)
    channel.basic_publish("", "shared", "text", pika.BasicProperties(headers={"size": 3}))
    channel.basic_publish("", "shared", b"\0\xff")
    text, binary = queue.receive()
    assert (text["Body"], text["MessageAttributes"]) == ("text", {"size": {"DataType": "Number", "StringValue": "3"}})
    assert (binary["Body"], binary["MessageAttributes"]["Content-Transfer-Encoding"]["StringValue"]) == ("AP8=", "base64")
    sent = queue.send_message(MessageBody="back", MessageAttributes=text["MessageAttributes"])
    _, properties, body = next_message(channel, "shared")
    assert (body, properties.headers, properties.message_id) == (b"back", {"size": 3}, sent["MessageId"])
    channel.queue_declare("private", exclusive=True)
    assert code_of(sqs.get_queue_url, QueueName="private") == "AWS.SimpleQueueService.NonExistentQueue"


def test_a_redrive_policy_holds_for_consumers_of_amqp(cluster, sqs):
    dead = Queue(sqs, "rejected.fifo", **FIFO)
    work = Queue(sqs, "rejecting.fifo", RedrivePolicy={"deadLetterTargetArn": dead.arn, "maxReceiveCount": 2}, **FIFO)
    channel = confirming(cluster, 1)
    for body in "ab":
        work.send_message(MessageBody=body, MessageGroupId="g")
    for body, requeues in (b"a", True), (b"a", True), (b"b", False):
        method, _, got = next_message(channel, "rejecting.fifo", auto_ack=False)
        assert got == body
        channel.basic_reject(method.delivery_tag, requeue=requeues)
    wait_until(lambda: dead.counts() == [2, 0, 0], 30, "the dead letters")
    first, second = dead.receive()
    assert (first["Body"], second["Body"]) == ("a", "b")
    assert first["Attributes"]["SequenceNumber"] < second["Attributes"]["SequenceNumber"]


def test_curl_can_ask_and_a_page_from_elsewhere_cannot(cluster, sqs):
    queue = Queue(sqs, "by-hand")
    sending = {"url": queue.url, "params": {"Action": "SendMessage", "MessageBody": "x"}, "timeout": 60}
    assert "<MD5OfMessageBody>" in requests.get(**sending).text
    for headers in {"Origin": "http://example.org"}, {"Sec-Fetch-Site": "cross-site"}, {"Host": "example.org"}:
        assert requests.get(**sending, headers=headers).status_code == 403
    assert queue.counts() == [1, 0, 0]
    for body in "", "Action=None", "Action=%", "Action=SendMessage&Action.1=x", "Action=CreateQueue&QueueName=%ff":
        assert requests.post(endpoint(cluster), data=body, timeout=60).status_code == 400


def test_localstacks_health_check(cluster):
    assert requests.get(endpoint(cluster) + "/_localstack/health", timeout=30).json()["services"]["sqs"] == "running"
