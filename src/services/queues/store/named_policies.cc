#include "services/queues/store/named_policies.h"

#include <fmt/ranges.h>

#include "engine/base/utf8.h"
#include "services/queues/limits.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

/// Each is the argument with "x-" before it.
constexpr BytesView queue_policy_keys[] = {
    "message-ttl", "expires",        "max-length",           "max-length-bytes",
    "overflow",    "delivery-limit", "dead-letter-exchange", "dead-letter-routing-key"};

constexpr BytesView fallback_keys[] = {"delivery-limit", "dead-letter-exchange", "dead-letter-routing-key",
                                       "expiry-queue"};

NamedPolicy::Subject subject_with(const FieldTable& arguments) {
  using enum NamedPolicy::Subject;
  if (arguments.find(priorities_argument) != nullptr) return jms_queue;
  const BytesView type = arguments.text("x-queue-type");
  return type == "quorum" || type == "replicated" ? quorum_queue : classic_queue;
}

/// Of two limits the lower one counts, and -1 is none. Otherwise the argument counts.
bool overrides(const Field& of_policy, const Field& argument) {
  if (!of_policy.integer() || !argument.integer()) return false;
  return static_cast<uint64_t>(*of_policy.integer()) < static_cast<uint64_t>(*argument.integer());
}

void merge_policy(const FieldTable& definition, FieldTable& arguments) {
  for (const BytesView key : queue_policy_keys) {
    const Bytes name = Bytes("x-").append(key);
    const Field* value = definition.find(key);
    const Field* argument = arguments.find(name);
    if (value != nullptr && (argument == nullptr || overrides(*value, *argument))) arguments.set(name, *value);
  }
}

/// Adds the keys that neither the arguments nor the definition have. It never makes a queue delete messages: dead
/// letters do not go to the queue itself, and a delivery limit needs a place for them.
void add_fallback(FieldTable fallback, BytesView queue, const FieldTable& arguments, FieldTable& definition) {
  const auto is_set = [&](BytesView key) {
    return definition.find(key) != nullptr || arguments.find(Bytes("x-").append(key)) != nullptr;
  };
  const bool has_own_exchange = is_set("dead-letter-exchange");
  const bool names_itself =
      fallback.text("dead-letter-exchange").empty() && fallback.text("dead-letter-routing-key") == queue;
  if (has_own_exchange || names_itself)
    for (const BytesView key : {"dead-letter-exchange", "dead-letter-routing-key", "expiry-queue"}) fallback.erase(key);
  if (!has_own_exchange && fallback.find("dead-letter-exchange") == nullptr) fallback.erase("delivery-limit");
  for (auto& [key, value] : fallback.entries)
    if (!is_set(key)) definition.set(key, std::move(value));
}

}  // namespace

Status check_policy(const proto::NamedPolicy& policy) {
  if (policy.name().empty() || policy.name().size() > name_bytes_max || !is_utf8(policy.name()))
    return fail(ErrorCode::invalid_argument, "the name of a policy is UTF-8 of 1 to {} bytes", name_bytes_max);
  if (policy.definition().size() > arguments_bytes_max)
    return fail(ErrorCode::too_large, "the definition of a policy has at most {} KiB", arguments_bytes_max >> 10);
  TRY_STATUS(NamedPolicy::check(policy));
  TRY(const FieldTable definition, FieldTable::decode(policy.definition()));
  for (const auto& [key, value] : definition.entries) {
    if ((key == "alternate-exchange" || key == "expiry-queue") &&
        (!value.text() || value.content.size() > name_bytes_max))
      return fail(ErrorCode::invalid_argument, "invalid '{}': it must be a string of at most 255 bytes", key);
    if (policy.is_fallback() && std::ranges::count(fallback_keys, key) == 0)
      return fail(ErrorCode::invalid_argument, "a fallback policy has only {}", fmt::join(fallback_keys, ", "));
  }
  // One key at a time, so that the error names it. A routing key may be for an exchange that the queue names.
  for (const auto& [key, value] : definition.entries) {
    FieldTable arguments;
    merge_policy({.entries = {{key, value}}}, arguments);
    if (key != "dead-letter-exchange") arguments.set("x-dead-letter-exchange", Field::of_text(""));
    const Result<proto::Policy> read = policy_of({}, arguments.encode());
    if (read) continue;
    const std::string& message = read.error().message;
    return fail(ErrorCode::invalid_argument, "invalid '{}'{}", key, message.substr(message.rfind(':')));
  }
  return {};
}

Status apply_policies(const Topology& topology, proto::Definition& queue) {
  TRY(FieldTable arguments, FieldTable::decode(queue.arguments()));
  const Result<const VirtualHost*> host = topology.vhost(queue.queue().vhost());
  const Bytes& name = queue.queue().name();
  const NamedPolicy* policy = host ? (*host)->policy_for(subject_with(arguments), name) : nullptr;
  const NamedPolicy* fallback =
      host ? (*host)->policy_for(subject_with(arguments), name, /*is_fallback=*/true) : nullptr;
  FieldTable definition = policy != nullptr ? policy->definition : FieldTable();
  if (fallback != nullptr) add_fallback(fallback->definition, name, arguments, definition);
  if (policy == nullptr && !definition.entries.empty()) policy = fallback;
  merge_policy(definition, arguments);
  if (arguments.find("x-dead-letter-exchange") == nullptr) arguments.erase("x-dead-letter-routing-key");
  queue.set_policy_name(policy != nullptr ? policy->stored.name() : "");
  queue.set_policy_definition(definition.encode());
  TRY(*queue.mutable_policy(), policy_of(queue.queue(), arguments.encode()));
  if (const BytesView target = definition.text("expiry-queue"); target != name)
    queue.mutable_policy()->set_expiry_queue(Bytes(target));
  return {};
}

}  // namespace asterism::queues
