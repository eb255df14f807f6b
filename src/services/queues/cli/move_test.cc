#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "services/queues/cli/broker_url.h"
#include "services/queues/cli/moved_definitions.h"
#include "services/queues/cli/queue_facts.h"

namespace asterism::queues::moving::move_test {

boost::json::object object_of(std::string_view text) { return boost::json::parse(text).as_object(); }

TEST(MoveQueues, UrlsHaveLoginsAndUsualPorts) {
  const BrokerUrl url = BrokerUrl::parse("amqps://a%3Ab:p@s/s@[::1]/").value();
  EXPECT_EQ(fmt::format("{} {} {} {}", url.user, url.password, url.address.host, url.address.port),
            "a:b p@s/s ::1 5671");
  EXPECT_TRUE(url.tls);
  EXPECT_EQ(BrokerUrl::parse("artemis://h")->address.port, 61616);
  EXPECT_EQ(BrokerUrl::parse("activemq://h:80")->address.port, 80);
  for (const char* text : {"tcp://u:secret@h", "amqp://u:secret@h/shop", "amqp://u:secret@", "amqp://u:secret@h:0"}) {
    ASSERT_FALSE(BrokerUrl::parse(text)) << text;
    EXPECT_FALSE(BrokerUrl::parse(text).error().message.contains("secret"));
  }
}

TEST(MoveQueues, LimitsThatDropMessagesAreRisks) {
  const auto queue = [](std::string_view arguments, std::string_view policy = "{}") {
    return QueueFacts::from({{"messages_ready", 5},
                             {"message_bytes_ready", 50},
                             {"arguments", object_of(arguments)},
                             {"effective_policy_definition", object_of(policy)}});
  };
  const QueueFacts plain = queue("{}"), expiring = queue(R"({"x-message-ttl": 9})");
  EXPECT_EQ(risk_of_move(plain, queue(R"({"x-max-length": 10, "x-max-length-bytes": 100})")), "");
  EXPECT_NE(risk_of_move(plain, queue(R"({"x-max-length": 10})", R"({"max-length": 9})")), "");
  EXPECT_NE(risk_of_move(plain, queue(R"({"x-max-length-bytes": 99})")), "");
  EXPECT_EQ(risk_of_move(plain, queue(R"({"x-max-length": 1})", R"({"overflow": "reject-publish"})")), "");
  EXPECT_NE(risk_of_move({}, queue(R"({"x-max-length": 1000000})")), "");
  EXPECT_EQ(risk_of_move({}, {}), "");
  EXPECT_NE(risk_of_move(plain, expiring), "");
  EXPECT_EQ(risk_of_move(expiring, expiring), "");
  EXPECT_NE(risk_of_move(queue(R"({"x-delivery-limit": 3})"), plain), "");
  EXPECT_EQ(risk_of_move(queue(R"({"x-delivery-limit": -1})"), plain), "");
  EXPECT_EQ(risk_of_move(queue(R"({"x-delivery-limit": 3})", R"({"dead-letter-exchange": ""})"), plain), "");
  EXPECT_NE(risk_of_move(plain, QueueFacts::from({})), "");
}

TEST(MoveQueues, RabbitMqGetsOnlyWhatItUnderstands) {
  boost::json::object file = object_of(R"({
    "policies": [{"fallback": true}, {"apply-to": "jms_queues"}, {"definition": {"expiry-queue": "q"}},
                 {"apply-to": "all", "definition": {"expiry-queue": "q", "max-length": 1}}],
    "queues": [{"name": "q", "arguments": {"x-queue-type": "replicated"}}, {"name": "amq.gen-1", "arguments": {}}],
    "bindings": [{"destination": "amq.gen-1", "destination_type": "queue"}]})");
  EXPECT_EQ(adapt_to_rabbitmq(file).size(), 5);
  EXPECT_EQ(file, object_of(R"({"policies": [{"apply-to": "all", "definition": {"max-length": 1}}],
                                "queues": [{"name": "q", "arguments": {"x-queue-type": "quorum"}}], "bindings": []})"));
}

}  // namespace asterism::queues::moving::move_test
