"""Messages that return again and again."""

import contextlib

from proton import Delivery, Message

from queues import connect_amqp1, queue_command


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
