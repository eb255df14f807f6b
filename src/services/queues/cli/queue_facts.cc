#include "services/queues/cli/queue_facts.h"

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"

namespace asterism::queues::moving {

QueueFacts QueueFacts::from(const boost::json::object& queue) {
  const auto member = [&](const std::string& path) {
    const boost::json::value* found = find_member(queue, path);
    return found != nullptr ? *found : boost::json::value();
  };
  const auto argument = [&](const std::string& key) { return member("arguments.x-" + key); };
  const auto of_policy = [&](const std::string& key) { return member("effective_policy_definition." + key); };
  const auto setting = [&](const std::string& key) { return argument(key).is_null() ? of_policy(key) : argument(key); };
  const auto number = [](const boost::json::value& value) {
    return value.is_int64() && value.get_int64() >= 0 ? static_cast<uint64_t>(value.get_int64()) : unlimited;
  };
  const auto limit = [&](const std::string& key) { return std::min(number(argument(key)), number(of_policy(key))); };

  QueueFacts facts{.vhost = exact_text_member(queue, "vhost"), .name = exact_text_member(queue, "name")};
  facts.ready = number(member("messages_ready"));
  facts.ready_bytes = number(member("message_bytes_ready"));
  facts.unacknowledged = integer_member(queue, "messages_unacknowledged");
  facts.delayed = integer_member(queue, "messages_delayed");
  facts.dead_letters = integer_member(queue, "messages_dlx");
  const bool is_quorum = member("type") == "quorum";
  // RabbitMQ's quorum queues take reject-publish-dlx for drop-head.
  const bool refuses =
      setting("overflow") == "reject-publish" || (setting("overflow") == "reject-publish-dlx" && !is_quorum);
  if (!refuses) {
    facts.max_length = limit("max-length");
    facts.max_bytes = limit("max-length-bytes");
  }
  facts.ttl_ms = limit("message-ttl");
  facts.is_policy_known = queue.contains("effective_policy_definition");
  facts.is_exclusive = member("exclusive") == true;
  facts.is_auto_delete = member("auto_delete") == true;
  facts.is_stream = member("type") == "stream";
  facts.expires = limit("expires") != unlimited;
  facts.deletes_returned = limit("delivery-limit") != unlimited && setting("dead-letter-exchange").is_null();
  facts.refuses_get = is_quorum && argument("single-active-consumer") == true;
  return facts;
}

std::string risk_of_move(const QueueFacts& source, const QueueFacts& target) {
  const auto exceeds = [](uint64_t sum, uint64_t limit) { return limit != QueueFacts::unlimited && sum > limit; };
  if (!source.is_policy_known || !target.is_policy_known)
    return "the management API does not tell the queue's policy: turn on its statistics";
  if (exceeds(source.ready + target.ready, target.max_length))
    return fmt::format("the target would drop messages beyond its max-length of {}: raise that", target.max_length);
  if (target.max_bytes != QueueFacts::unlimited &&
      std::max(source.ready_bytes, target.ready_bytes) == QueueFacts::unlimited)
    return "the target has a max-length-bytes, and the size of the backlog is not known yet: stop its publishers";
  if (exceeds(source.ready_bytes + target.ready_bytes, target.max_bytes))
    return fmt::format("the target would drop messages beyond its max-length-bytes of {}: raise that",
                       target.max_bytes);
  if (target.ttl_ms < source.ttl_ms)
    return fmt::format("the target's message-ttl of {} ms is shorter than the source's: raise it", target.ttl_ms);
  if (source.deletes_returned)
    return "an interruption would delete messages that are at the source's delivery limit: give the source a "
           "dead-letter exchange";
  return "";
}

}  // namespace asterism::queues::moving
