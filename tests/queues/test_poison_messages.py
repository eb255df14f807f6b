"""Messages that return again and again."""

import contextlib

import pika
from proton import Delivery, Message

from cluster import command, wait_until
from queues import confirming, connect_amqp1, next_message, queue_command, ready


def test_the_documented_policy_of_artemis(cluster):
    for name in "DLQ", "ExpiryQueue":
        queue_command(cluster, "declare", name)
    queue_command(cluster, "policy", "set", "artemis", "", "--fallback", "--apply-to", "jms_queues", "delivery-limit=9",
                  "dead-letter-exchange=", "dead-letter-routing-key=DLQ", "expiry-queue=ExpiryQueue")
    with contextlib.closing(connect_amqp1(cluster, 1)) as connection:
        sender = connection.create_sender("jms-orders")
        sender.send(Message("late", ttl=0.001))
        assert connection.create_receiver("ExpiryQueue").receive(30).body == "late"
        sender.send(Message("poison"))
        receiver = connection.create_receiver("jms-orders")
        for count in range(10):
            assert receiver.receive(30).delivery_count == count
            receiver.fetcher.unsettled[0].local.failed = True
            receiver.release(delivered=True)
        assert connection.create_receiver("DLQ").receive(30).body == "poison"
    queue_command(cluster, "policy", "delete", "artemis")


def test_a_message_that_is_undeliverable_at_a_link_stays_unless_it_can_be_a_dead_letter(cluster):
    def decline(receiver):
        receiver.fetcher.unsettled[0].local.undeliverable = True
        receiver.settle(Delivery.MODIFIED)

    with contextlib.closing(connect_amqp1(cluster)) as connection:
        sender = connection.create_sender("declined")
        for body in "poison", "next":
            sender.send(Message(body))
        receiver = connection.create_receiver("declined")
        assert receiver.receive(30).body == "poison"
        decline(receiver)
        assert receiver.receive(30).body == "next"
        receiver.accept()
        receiver.close()
        receiver = connection.create_receiver("declined", name="again")
        assert receiver.receive(30).body == "poison"

        dead = connection.create_receiver("given-up")
        queue_command(cluster, "policy", "set", "dead", "^declined$", "dead-letter-exchange=", "dead-letter-routing-key=given-up")
        decline(receiver)
        assert dead.receive(30).body == "poison"


def test_status_names_a_message_that_has_returned_100_times(cluster):
    def status():
        return " ".join(command("status", "--data", cluster.data).stdout.split())

    channel = confirming(cluster)
    channel.queue_declare("looping")
    channel.basic_publish("", "looping", "x", pika.BasicProperties(message_id="order-7"))
    for _ in range(100):
        channel.basic_nack(next_message(channel, "looping", auto_ack=False)[0].delivery_tag)
    assert ready(channel, "looping") == 1
    assert "the message 'order-7' in queue 'looping' of vhost '/' has returned 100 times" in status()
    channel.queue_purge("looping")
    wait_until(lambda: "order-7" not in status(), 30, "the end of the warning")
