"""Topics of SNS into queues, with Debian's boto3."""

import concurrent.futures
import json

import botocore.exceptions
import pytest

from aws import Queue, client, code_of
from queues import bodies, confirming, next_message


@pytest.fixture(scope="module")
def sns(cluster):
    return client("sns", cluster, 0)


@pytest.fixture(scope="module")
def sqs(cluster):
    return client("sqs", cluster, 1)


def subscribe(sns, topic, queue, **attributes):
    texts = {key: value if isinstance(value, str) else json.dumps(value) for key, value in attributes.items()}
    return sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue.arn, Attributes=texts)["SubscriptionArn"]


def test_each_queue_gets_what_its_policy_lets_through(cluster, sns, sqs):
    topic = sns.create_topic(Name="orders")["TopicArn"]
    everything, large, by_body = (Queue(sqs, name) for name in ("everything", "large", "by-body"))
    subscribe(sns, topic, everything)
    changing = subscribe(sns, topic, large, RawMessageDelivery=True, FilterPolicy={"price": [{"numeric": [">", 100]}]})
    subscribe(sns, topic, by_body, RawMessageDelivery=True, FilterPolicyScope="MessageBody",
              FilterPolicy={"buyer": {"land": [{"prefix": "d"}]}})
    publisher = client("sns", cluster, 2)

    def publish(land, price):
        return publisher.publish(TopicArn=topic, Message=json.dumps({"buyer": {"land": land}}), Subject="sold",
                                 MessageAttributes={"price": {"DataType": "Number", "StringValue": str(price)}})["MessageId"]

    first = publish("de", 5)
    publish("fr", 500)
    wrapped = json.loads(everything.bodies()[0])
    assert [wrapped[key] for key in ("Type", "MessageId", "TopicArn", "Subject")] == ["Notification", first, topic, "sold"]
    assert wrapped["MessageAttributes"] == {"price": {"Type": "Number", "Value": "5"}}
    assert [(each["Body"], each["MessageAttributes"]["price"]["StringValue"]) for each in large.receive()] == [
        ('{"buyer": {"land": "fr"}}', "500")]
    assert by_body.bodies() == [wrapped["Message"]]

    sns.set_subscription_attributes(SubscriptionArn=changing, AttributeName="FilterPolicy", AttributeValue="{}")
    publish("us", 1)
    assert len(large.bodies()) == 1
    sns.unsubscribe(SubscriptionArn=changing)
    by_body.delete_queue()
    assert [each["Endpoint"] for each in sns.list_subscriptions_by_topic(TopicArn=topic)["Subscriptions"]] == [everything.arn]
    sns.delete_topic(TopicArn=topic)
    assert code_of(publisher.publish, TopicArn=topic, Message="x") == "NotFound"


def test_a_message_that_strains_a_filter_is_delivered_or_refused(sns, sqs):
    topic = sns.create_topic(Name="strained")["TopicArn"]
    unfiltered, by_body, by_number = (Queue(sqs, "strained-" + name) for name in ("all", "body", "number"))
    subscribe(sns, topic, unfiltered)
    subscribe(sns, topic, by_body, RawMessageDelivery=True, FilterPolicyScope="MessageBody", FilterPolicy={"k": ["x"]})
    subscribe(sns, topic, by_number, RawMessageDelivery=True, FilterPolicy={"n": [5]})
    *readable, too_deep = ('{"k":"x","d":%s}' % d for d in (r'"\ud83d"', "[" * 32 + "]" * 32, "[" * 100 + "]" * 100))
    for body in readable:
        sns.publish(TopicArn=topic, Message=body, MessageAttributes={"n": {"DataType": "Number", "StringValue": "+05"}})
    assert by_body.bodies() == by_number.bodies() == readable
    assert code_of(sns.publish, TopicArn=topic, Message=too_deep) == "InvalidParameter"
    assert len(unfiltered.bodies()) == 2


def test_a_full_queue_leaves_no_copies_of_a_failed_call_in_the_others(cluster, sns):
    topic = sns.create_topic(Name="crowded")["TopicArn"]
    channel = confirming(cluster, 1)
    for queue, arguments in ("healthy", {}), ("narrow", {"x-max-length": 3, "x-overflow": "reject-publish"}):
        channel.queue_declare(queue, arguments=arguments)
        channel.queue_bind(queue, "crowded")

    def is_taken(body):
        try:
            return bool(sns.publish(TopicArn=topic, Message=body.decode()))
        except botocore.exceptions.ClientError:
            return False

    sent = [b"%d" % number for number in range(24)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        taken = sorted(body for body, succeeded in zip(sent, pool.map(is_taken, sent)) if succeeded)
    assert 3 <= len(taken) < 3 + 8
    assert sorted(bodies(channel, "healthy")) == sorted(bodies(channel, "narrow")) == taken
    assert is_taken(b"later")


def test_a_fifo_topic_keeps_groups_and_drops_duplicates(sns, sqs):
    topic = sns.create_topic(Name="events.fifo", Attributes={"FifoTopic": "true"})["TopicArn"]
    queue = Queue(sqs, "events.fifo", FifoQueue=True)
    subscribe(sns, topic, queue, RawMessageDelivery=True)
    batch = [{"Id": str(number), "Message": body, "MessageGroupId": "g", "MessageDeduplicationId": body}
             for number, body in enumerate("abac")]
    assert len(sns.publish_batch(TopicArn=topic, PublishBatchRequestEntries=batch)["Successful"]) == 4
    assert queue.bodies(MaxNumberOfMessages=2) == ["a", "b"] and queue.bodies() == [] and queue.counts() == [1, 2, 0]
    assert code_of(sns.publish, TopicArn=topic, Message="x", MessageGroupId="g") == "InvalidParameter"
    other = sns.create_topic(Name="other.fifo",
                             Attributes={"FifoTopic": "true", "FifoThroughputScope": "MessageGroup"})["TopicArn"]
    subscribe(sns, other, queue, RawMessageDelivery=True)
    for group in "xyx":
        sns.publish(TopicArn=other, Message=group, MessageGroupId=group, MessageDeduplicationId="a")
    assert queue.bodies() == ["x", "y"]


def test_topics_keep_attributes_and_tags_and_refuse_what_is_absent(sns, sqs):
    topic = sns.create_topic(Name="kept", Tags=[{"Key": "a", "Value": "1"}])["TopicArn"]
    sns.set_topic_attributes(TopicArn=topic, AttributeName="DisplayName", AttributeValue="Kept")
    sns.tag_resource(ResourceArn=topic, Tags=[{"Key": "b", "Value": "2"}])
    sns.untag_resource(ResourceArn=topic, TagKeys=["a"])
    assert sns.create_topic(Name="kept")["TopicArn"] == topic and {"TopicArn": topic} in sns.list_topics()["Topics"]
    assert sns.get_topic_attributes(TopicArn=topic)["Attributes"]["DisplayName"] == "Kept"
    assert sns.list_tags_for_resource(ResourceArn=topic)["Tags"] == [{"Key": "b", "Value": "2"}]
    queue = Queue(sqs, "kept")
    for wrong in ({"Protocol": "email", "Endpoint": "ada@example.org"}, {"Protocol": "sqs", "Endpoint": queue.arn + "-none"},
                  {"Protocol": "sqs", "Endpoint": queue.arn, "Attributes": {"FilterPolicy": '{"a": [{"near": 1}]}'}}):
        assert code_of(sns.subscribe, TopicArn=topic, **wrong) == "InvalidParameter"


def test_a_topic_is_an_exchange_of_amqp(cluster, sns):
    topic = sns.create_topic(Name="both")["TopicArn"]
    channel = confirming(cluster, 1)
    channel.queue_bind(name := channel.queue_declare("", exclusive=True).method.queue, "both")
    sns.publish(TopicArn=topic, Message="bare")
    assert next_message(channel, name)[2] == b"bare"


def test_maximum_message_size(sns, sqs):
    topic = sns.create_topic(Name="sized", Attributes={"MaximumMessageSize": "1048576"})["TopicArn"]
    queue = Queue(sqs, "sized")
    subscribe(sns, topic, queue, RawMessageDelivery="true")
    sns.publish(TopicArn=topic, Message="x" * 1048576)
    assert len(queue.next()["Body"]) == 1048576
    change = {"TopicArn": topic, "AttributeName": "MaximumMessageSize"}
    assert code_of(sns.set_topic_attributes, **change, AttributeValue="1023") == "InvalidParameter"
    sns.set_topic_attributes(**change, AttributeValue="1024")
    assert code_of(sns.publish, TopicArn=topic, Message="x" * 1025) == "InvalidParameter"


def test_subjects_and_tags_count_characters_and_a_message_may_have_any(sns, sqs):
    tags = [{"Key": "語" * 128, "Value": "é" * 256}, {"Key": "short", "Value": ""}]
    topic = sns.create_topic(Name="characters", Tags=tags)["TopicArn"]
    assert sns.list_tags_for_resource(ResourceArn=topic)["Tags"] == tags
    assert code_of(sns.tag_resource, ResourceArn=topic, Tags=[{"Key": "é" * 129, "Value": ""}]) == "InvalidParameter"
    sns.untag_resource(ResourceArn=topic, TagKeys=[tags[0]["Key"]])
    assert sns.list_tags_for_resource(ResourceArn=topic)["Tags"] == tags[1:]
    queue = Queue(sqs, "characters")
    subscribe(sns, topic, queue)
    sns.publish(TopicArn=topic, Subject="é" * 100, Message="\x1b[1mbold")
    notification = json.loads(queue.next()["Body"])
    assert (notification["Subject"], notification["Message"]) == ("é" * 100, "\x1b[1mbold")
    assert code_of(sns.publish, TopicArn=topic, Subject="é" * 101, Message="x") == "InvalidParameter"


def test_encryption_is_refused(sqs, sns):
    queue = Queue(sqs, "plain", SqsManagedSseEnabled="false", KmsMasterKeyId="")
    for asked in {"KmsMasterKeyId": "alias/key"}, {"SqsManagedSseEnabled": "true"}:
        assert code_of(sqs.create_queue, QueueName="secret", Attributes=asked) == "InvalidAttributeValue"
        assert code_of(queue.set_queue_attributes, Attributes=asked) == "InvalidAttributeValue"
    assert code_of(sns.create_topic, Name="secret", Attributes={"KmsMasterKeyId": "alias/key"}) == "InvalidParameter"


def test_attributes_of_a_queue_follow_the_model(sqs):
    dead = Queue(sqs, "model-dead")
    assert dead.attributes()["SqsManagedSseEnabled"] == "false"
    policy = {"deadLetterTargetArn": dead.arn, "maxReceiveCount": 3}
    assert json.loads(Queue(sqs, "model", RedrivePolicy={**policy, "other": None}).attributes()["RedrivePolicy"]) == policy
    of_fifo = {"ContentBasedDeduplication": "true", "DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue"}
    for name, value in of_fifo.items():
        assert code_of(dead.set_queue_attributes, Attributes={name: value}) == "InvalidAttributeName"
