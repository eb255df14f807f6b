"""With logins, a group that the broker assigns shows a user no topic that the user may not see."""

import confluent_kafka.admin

from cluster import Cluster, command
from kafka_clients import bootstrap
from test_assigned_groups import TOPIC_FORBIDDEN, Assigned, describe, share

PASSWORD = "a long password"


def test_topics_without_a_permission_are_hidden(tmp_path):
    secret = tmp_path / "password"
    secret.write_text(PASSWORD + "\n")
    with Cluster(tmp_path / "data", nodes=1, authentication=True, admin_password_file=secret) as cluster:
        def user(*arguments):
            done = command("user", *arguments, "--data", cluster.data, "--login-file", secret)
            assert done.returncode == 0, done.stderr

        admin = confluent_kafka.admin.AdminClient({
            "bootstrap.servers": bootstrap(cluster), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
            "sasl.username": "admin", "sasl.password": PASSWORD})
        for future in admin.create_topics([confluent_kafka.admin.NewTopic("open", 1),
                                           confluent_kafka.admin.NewTopic("closed", 2)]).values():
            future.result(20)
        user("add", "ada", "--password-file", secret)
        user("grant", "ada", "select", "--on", "topic open")
        user("grant", "ada", "select", "--on", "all groups")
        cluster.login = "admin", PASSWORD
        share([Assigned(cluster, "admins", "a", regex=".*")], 2)
        assert describe(cluster, "admins")[2] == [(1, {"open": [0], "closed": [0, 1]})]

        cluster.login = "ada", PASSWORD
        assert describe(cluster, "admins")[2] == [(1, {"open": [0]})]
        assert Assigned(cluster, "hers", "a", ["open", "closed"]).send() == TOPIC_FORBIDDEN
        member = Assigned(cluster, "hers", "a", regex=".*")
        share([member], 1)
        user("grant", "ada", "select", "--on", "topic closed")
        share([member], 2)
