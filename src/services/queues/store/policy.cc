#include "services/queues/store/policy.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <span>

#include "engine/base/parse_as.h"
#include "services/queues/limits.h"
#include "services/queues/message/selector.h"
#include "services/queues/routing/topology.h"

namespace asterism::queues {

namespace {

constexpr uint32_t jms_priority_max = 9;
/// In the order of Policy::Overflow.
constexpr std::string_view overflows[] = {"drop-head", "reject-publish", "reject-publish-dlx"};
constexpr std::string_view queue_types[] = {"classic", "quorum", "replicated", "local"};
constexpr std::string_view compared_arguments[] = {"x-message-ttl",
                                                   "x-expires",
                                                   "x-max-length",
                                                   "x-max-length-bytes",
                                                   "x-overflow",
                                                   "x-max-priority",
                                                   "x-delivery-limit",
                                                   "x-dead-letter-exchange",
                                                   "x-dead-letter-routing-key",
                                                   "x-single-active-consumer"};

class ArgumentReader {
 public:
  ArgumentReader(const proto::QueueName& queue, const FieldTable& arguments) : queue_(queue), arguments_(arguments) {}

  std::optional<uint64_t> number(std::string_view name, int64_t least, int64_t most) {
    const Field* field = arguments_.find(name);
    if (field == nullptr) return std::nullopt;
    const std::optional<int64_t> value = field->integer();
    if (value && *value >= least && *value <= most) return *value;
    return refuse(name, fmt::format("it must be an integer from {} to {}", least, most));
  }
  std::optional<BytesView> text(std::string_view name) {
    const Field* field = arguments_.find(name);
    if (field == nullptr) return std::nullopt;
    if (field->text() && field->content.size() <= name_bytes_max) return field->text();
    return refuse(name, "it must be a string of at most 255 bytes");
  }
  std::optional<uint64_t> sqs_number(std::string_view attribute) {
    const Bytes name = Bytes(sqs_argument_prefix).append(attribute);
    const std::optional<BytesView> digits = text(name);
    if (!digits) return std::nullopt;
    if (const auto value = parse_as<uint32_t>(*digits)) return *value;
    return refuse(name, "it must be a string of digits");
  }
  std::optional<size_t> choice(std::string_view name, std::span<const std::string_view> choices) {
    const std::optional<BytesView> value = text(name);
    if (!value) return std::nullopt;
    if (const auto found = std::ranges::find(choices, *value); found != choices.end()) return found - choices.begin();
    return refuse(name, fmt::format("it must be one of {}", fmt::join(choices, ", ")));
  }
  bool flag(std::string_view name) {
    const Field* field = arguments_.find(name);
    if (field != nullptr && !field->flag()) refuse(name, "it must be a boolean");
    return field != nullptr && field->flag() == true;
  }
  std::nullopt_t refuse(std::string_view name, std::string_view why) {
    status = fail(ErrorCode::invalid_argument, "invalid arg '{}' for queue '{}' in vhost '{}': {}", name, queue_.name(),
                  queue_.vhost(), why);
    return std::nullopt;
  }

  Status status;

 private:
  const proto::QueueName& queue_;
  const FieldTable& arguments_;
};

std::string argument_text(const Field* field) {
  if (field == nullptr) return "none";
  if (field->integer()) return std::to_string(*field->integer());
  if (field->flag()) return fmt::to_string(*field->flag());
  return Bytes(field->text().value_or(""));
}

}  // namespace

Result<proto::Policy> policy_of(const proto::QueueName& queue, BytesView arguments) {
  TRY(const FieldTable table, FieldTable::decode(arguments));
  ArgumentReader in(queue, table);
  proto::Policy policy;
  if (const auto ms = in.number("x-message-ttl", 0, ttl_ms_max)) policy.set_message_ttl_ms(*ms);
  if (const auto ms = in.number("x-expires", 1, ttl_ms_max)) policy.set_expires_ms(*ms);
  if (const auto most = in.number("x-max-length", 0, INT64_MAX)) policy.set_max_length(*most);
  if (const auto most = in.number("x-max-length-bytes", 0, INT64_MAX)) policy.set_max_length_bytes(*most);
  policy.set_overflow(static_cast<proto::Policy::Overflow>(in.choice("x-overflow", overflows).value_or(0)));
  policy.set_max_priority(static_cast<uint32_t>(in.number("x-max-priority", 0, UINT8_MAX).value_or(0)));
  policy.set_single_active_consumer(in.flag("x-single-active-consumer"));
  const Field* limit = table.find("x-delivery-limit");
  if (limit != nullptr && limit->integer() != -1)
    policy.set_delivery_limit(in.number("x-delivery-limit", 0, INT64_MAX).value_or(0));
  if (const auto name = in.text("x-dead-letter-exchange")) policy.set_dead_letter_exchange(Bytes(*name));
  if (const auto key = in.text("x-dead-letter-routing-key")) policy.set_dead_letter_routing_key(Bytes(*key));
  if (policy.has_dead_letter_routing_key() && !policy.has_dead_letter_exchange())
    in.refuse("x-dead-letter-routing-key", "it needs x-dead-letter-exchange");
  const bool is_classic = in.choice("x-queue-type", queue_types).value_or(0) == 0;
  policy.set_tells_delivery_count(!is_classic || policy.has_delivery_limit());
  if (const auto seconds = in.sqs_number("MessageRetentionPeriod"))
    policy.set_message_ttl_ms(
        std::min(*seconds * 1000, policy.has_message_ttl_ms() ? policy.message_ttl_ms() : ttl_ms_max));
  policy.set_delay_ms(in.sqs_number("DelaySeconds").value_or(0) * 1000);
  policy.set_deduplicates_by_group(in.text(Bytes(sqs_argument_prefix) + "DeduplicationScope") == "messageGroup");
  policy.set_redrive_queue(Bytes(in.text(Bytes(sqs_argument_prefix).append(redrive_queue_attribute)).value_or("")));
  if (!policy.redrive_queue().empty()) policy.set_deliveries_max(in.sqs_number(receives_max_attribute).value_or(0));
  if (in.flag(priorities_argument)) policy.set_max_priority(jms_priority_max);
  policy.set_selector(Bytes(table.text(selector_argument)));
  if (!policy.selector().empty()) TRY_STATUS(Selector::parse(policy.selector()));
  TRY_STATUS(in.status);
  return policy;
}

bool refuses_overflow(const proto::Policy& policy) {
  return policy.overflow() != proto::Policy::DROP_HEAD && (policy.has_max_length() || policy.has_max_length_bytes());
}

bool exceeds_length(const proto::Policy& policy, const proto::QueueState& state, uint64_t messages, uint64_t bytes) {
  const uint64_t messages_max = std::max(policy.max_length(), state.restored_ready());
  const uint64_t bytes_max = std::max(policy.max_length_bytes(), state.restored_bytes());
  if (policy.overflow() != proto::Policy::DROP_HEAD) {
    messages += state.reserved() + state.kept_letters();
    bytes += state.reserved_bytes() + state.kept_letter_bytes();
  }
  return (policy.has_max_length() && state.ready() + messages > messages_max) ||
         (policy.has_max_length_bytes() && state.ready_bytes() + bytes > bytes_max);
}

bool has_room_for(const proto::QueueInfo& queue, uint64_t messages, uint64_t bytes) {
  const proto::Policy& policy = queue.definition().policy();
  const bool may_pass_through = holds_no_backlog(queue.state()) && queue.state().consumers() > 0;
  return !refuses_overflow(policy) || may_pass_through || !exceeds_length(policy, queue.state(), messages, bytes);
}

bool holds_no_backlog(const proto::QueueState& state) { return state.ready() == 0 && state.kept_letters() == 0; }

bool keeps_dead_letters(const proto::Definition& queue) {
  const FieldTable arguments = FieldTable::decode(queue.arguments()).value_or(FieldTable());
  if (const Field* own = arguments.find("x-dead-letter-strategy")) return own->text() == "at-least-once";
  const FieldTable of_policy = FieldTable::decode(queue.policy_definition()).value_or(FieldTable());
  return of_policy.text("dead-letter-strategy") == "at-least-once";
}

Status check_dead_letter_strategy(const Field* strategy) {
  if (strategy == nullptr || strategy->text() == "at-most-once" || strategy->text() == "at-least-once") return {};
  return fail(ErrorCode::invalid_argument, "invalid 'dead-letter-strategy': it must be at-most-once or at-least-once");
}

bool address_dead_letter(const proto::Policy& policy, proto::Errand& errand) {
  if (errand.reason() == "expired" && !policy.expiry_queue().empty()) {
    errand.clear_exchange();
    errand.set_routing_key(policy.expiry_queue());
    return true;
  }
  if (!policy.has_dead_letter_exchange()) return false;
  errand.set_exchange(policy.dead_letter_exchange());
  errand.clear_routing_key();
  if (policy.has_dead_letter_routing_key()) errand.set_routing_key(policy.dead_letter_routing_key());
  return true;
}

Bytes type_named_in(BytesView arguments) {
  return Bytes(FieldTable::decode(arguments).value_or(FieldTable()).text("x-queue-type"));
}

Status check_equivalent(const proto::Definition& wanted, const proto::Definition& existing) {
  const auto compare = [&](std::string_view argument, const std::string& received,
                           const std::string& current) -> Status {
    if (received == current) return {};
    return inequivalent(argument, "queue", wanted.queue().name(), wanted.queue().vhost(), received, current);
  };
  TRY_STATUS(compare("durable", fmt::to_string(wanted.durable()), fmt::to_string(existing.durable())));
  TRY_STATUS(compare("auto_delete", fmt::to_string(wanted.auto_delete()), fmt::to_string(existing.auto_delete())));
  const Bytes type = type_named_in(wanted.arguments());
  const bool is_local = is_local_id(existing.queue().id());
  if (type == "local" || (is_local && !type.empty()))
    TRY_STATUS(compare("x-queue-type", type, is_local ? "local" : "replicated"));
  TRY(const FieldTable received, FieldTable::decode(wanted.arguments()));
  TRY(const FieldTable current, FieldTable::decode(existing.arguments()));
  for (const std::string_view name : compared_arguments)
    TRY_STATUS(compare(name, argument_text(received.find(name)), argument_text(current.find(name))));
  return {};
}

}  // namespace asterism::queues
