"""Queues, through each of their protocols."""

import contextlib
import time

import pika
import proton

import aws
from queues import Stomp, api, bodies, confirming, connect, connect_amqp1, next_message, refusal

DEAD = {"x-dead-letter-exchange": "dead"}
KINDS = {
    "plain": {}, "ttl": {"x-message-ttl": 200, **DEAD}, "short": {"x-max-length": 3, **DEAD},
    "small": {"x-max-length-bytes": 30, "x-overflow": "reject-publish"},
    "refusing": {"x-max-length": 2, "x-overflow": "reject-publish-dlx", **DEAD, "x-dead-letter-routing-key": "over"},
    "ranked": {"x-max-priority": 5}, "limited": {"x-queue-type": "quorum", "x-delivery-limit": 1, **DEAD},
    "single": {"x-single-active-consumer": True}, "local": {"x-queue-type": "local", **DEAD}, "unused": {"x-expires": 1500},
}


def publish(channel, exchange, key, count):
    for i in range(count):
        properties = pika.BasicProperties(priority=i * 3 % 7, headers={"n": i}, delivery_mode=2,
                                          expiration="100" if i == 4 else None)
        with contextlib.suppress(pika.exceptions.NackError):
            channel.basic_publish(exchange, key, f"message {i}", properties)


def amqp_queues(cluster):
    channel = confirming(cluster)
    channel.exchange_declare("dead", "fanout", durable=True)
    channel.exchange_declare("all", "topic", durable=True)
    channel.queue_declare("graves", durable=True)
    channel.queue_bind("graves", "dead")
    for name, arguments in KINDS.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
        channel.queue_bind(name, "all", "n.#")
    publish(channel, "all", "n.1", 7)
    for name in "limited", "limited", "limited", "ranked", "plain":
        channel.basic_nack(next_message(channel, name, auto_ack=False)[0].delivery_tag)
    for name in "local", "short", "plain":
        channel.basic_reject(next_message(channel, name, auto_ack=False)[0].delivery_tag, requeue=False)
    channel.basic_ack(next_message(channel, "plain", auto_ack=False)[0].delivery_tag)
    bodies(channel, "ranked")
    refusal(confirming(cluster), lambda other: other.queue_declare("plain", durable=True, arguments={"x-max-length": 1}))
    refusal(confirming(cluster), lambda other: other.queue_delete("plain", if_empty=True))
    refusal(confirming(cluster), lambda other: other.queue_declare("none", passive=True))
    channel.queue_purge("small")
    channel.queue_unbind("small", "all", "n.#")
    channel.queue_delete("refusing")
    channel.basic_publish("", "small", "fits")
    channel.basic_publish("", "plain", "x" * 200_000)
    api(cluster, "PUT", "vhosts", "other").raise_for_status()


def amqp_consumers(cluster):
    connection = connect(cluster)
    channel = connection.channel()
    channel.basic_qos(prefetch_count=2)
    channel.queue_declare("mine", exclusive=True)
    channel.queue_declare("passing", auto_delete=True)
    refusal(confirming(cluster), lambda other: other.queue_purge("mine"))
    tags = []
    consumers = [channel.basic_consume(name, lambda _, method, *rest: tags.append(method.delivery_tag),
                                       arguments={"x-priority": priority})
                 for priority, name in enumerate(["single", "single", "plain", "plain", "passing", "mine"])]
    refusal(confirming(cluster), lambda other: other.basic_consume("plain", print, exclusive=True))
    connection.sleep(0.3)
    channel.basic_ack(tags[1], multiple=True)
    channel.basic_cancel(consumers[0])
    channel.basic_recover(requeue=True)
    channel.tx_select()
    for end in channel.tx_rollback, channel.tx_commit:
        publish(channel, "", "mine", 3)
        end()
    connection.sleep(0.3)
    connection.close()


def stomp_and_amqp1(cluster):
    stomp = Stomp(cluster)
    stomp.call("SUBSCRIBE", destination="/queue/stomp", id="1", ack="client-individual")
    stomp.call("SUBSCRIBE", destination="/topic/news", id="2")
    stomp.call("BEGIN", transaction="t")
    for body in "abc":
        stomp.call("SEND", body, destination="/queue/stomp", transaction="t", colour="red")
    stomp.call("COMMIT", transaction="t")
    for verdict in "ACK", "NACK":
        stomp.call(verdict, id=stomp.next("MESSAGE").headers["ack"])
    stomp.call("SEND", "d", destination="/topic/news")
    stomp.call("UNSUBSCRIBE", id="1")
    stomp.connection.disconnect()

    connection = connect_amqp1(cluster, container="recorder")
    sender = connection.create_sender("/queues/ranked")
    for i in range(4):
        sender.send(proton.Message(body={"n": i}, priority=i, properties={"colour": "red"}, durable=True))
    receiver = connection.create_receiver("/queues/ranked", credit=2)
    for settle in receiver.accept, receiver.release, receiver.reject, lambda: receiver.release(delivered=False):
        receiver.receive(10)
        settle()
    receiver.link.drain(10)
    connection.wait(lambda: not receiver.link.draining())
    connection.close()


def sqs_and_sns(cluster):
    sqs, sns = aws.client("sqs", cluster), aws.client("sns", cluster)
    dead = aws.Queue(sqs, "failed")
    work = aws.Queue(sqs, "work", VisibilityTimeout="1", RedrivePolicy={"deadLetterTargetArn": dead.arn, "maxReceiveCount": 1})
    work.send_message(MessageBody="late", DelaySeconds=1, MessageAttributes={"a": {"DataType": "Number", "StringValue": "1"}})
    work.send_message_batch(Entries=[{"Id": str(i), "MessageBody": f"job {i}"} for i in range(5)])
    first, second, third, *_ = [message["ReceiptHandle"] for message in work.receive()]
    work.delete_message(ReceiptHandle=first)
    work.delete_message(ReceiptHandle=first)
    work.change_message_visibility(ReceiptHandle=second, VisibilityTimeout=0)
    work.change_message_visibility(ReceiptHandle=third, VisibilityTimeout=600)
    fifo = aws.Queue(sqs, "turns.fifo", FifoQueue="true", ContentBasedDeduplication="true")
    for i in 0, 1, 2, 3, 3, 4:
        fifo.send_message(MessageBody=f"turn {i}", MessageGroupId=f"g{i % 2}")
    for attempt in "aab":
        got = fifo.receive(MaxNumberOfMessages=1, ReceiveRequestAttemptId=attempt)
    fifo.delete_message(ReceiptHandle=got[0]["ReceiptHandle"])
    fifo.receive()
    time.sleep(1.5)
    work.receive()
    dead.next()
    work.set_queue_attributes(Attributes={"DelaySeconds": "5"})
    work.tag_queue(Tags={"team": "a"})
    topic = sns.create_topic(Name="events")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=dead.arn, Attributes={"RawMessageDelivery": "true"})
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=work.arn, Attributes={"FilterPolicy": '{"a": ["1"]}'})
    for value in "12":
        sns.publish(TopicArn=topic, Message="event", MessageAttributes={"a": {"DataType": "String", "StringValue": value}})
    work.purge_queue()
    sns.delete_topic(TopicArn=topic)
    dead.delete_queue()


def queues(cluster):
    for part in amqp_queues, amqp_consumers, stomp_and_amqp1, sqs_and_sns:
        part(cluster)
    bodies(confirming(cluster), "graves")
    time.sleep(1)


ALL = [queues]
