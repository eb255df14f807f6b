#include "services/queues/store/named_policies.h"

#include "engine/base/utf8.h"
#include "services/queues/limits.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

/// Each is the argument with "x-" before it.
constexpr BytesView queue_policy_keys[] = {
    "message-ttl", "expires",        "max-length",           "max-length-bytes",
    "overflow",    "delivery-limit", "dead-letter-exchange", "dead-letter-routing-key"};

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

}  // namespace

Status check_policy(const proto::NamedPolicy& policy) {
  if (policy.name().empty() || policy.name().size() > name_bytes_max || !is_utf8(policy.name()))
    return fail(ErrorCode::invalid_argument, "the name of a policy is UTF-8 of 1 to {} bytes", name_bytes_max);
  if (policy.definition().size() > arguments_bytes_max)
    return fail(ErrorCode::too_large, "the definition of a policy has at most {} KiB", arguments_bytes_max >> 10);
  TRY_STATUS(NamedPolicy::check(policy));
  TRY(const FieldTable definition, FieldTable::decode(policy.definition()));
  if (const Field* alternate = definition.find("alternate-exchange"); alternate != nullptr && !alternate->text())
    return fail(ErrorCode::invalid_argument, "'alternate-exchange' must be a string");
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
  const NamedPolicy* policy = host ? (*host)->policy_for(subject_with(arguments), queue.queue().name()) : nullptr;
  const FieldTable definition = policy != nullptr ? policy->definition : FieldTable();
  merge_policy(definition, arguments);
  if (arguments.find("x-dead-letter-exchange") == nullptr) arguments.erase("x-dead-letter-routing-key");
  queue.set_policy_name(policy != nullptr ? policy->stored.name() : "");
  queue.set_policy_definition(definition.encode());
  TRY(*queue.mutable_policy(), policy_of(queue.queue(), arguments.encode()));
  return {};
}

}  // namespace asterism::queues
