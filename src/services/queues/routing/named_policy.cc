#include "services/queues/routing/named_policy.h"

#include <algorithm>
#include <span>

namespace asterism::queues {

namespace {

constexpr uint32_t subject_bit(NamedPolicy::Subject subject) { return 1U << static_cast<uint32_t>(subject); }

constexpr uint32_t for_exchanges = subject_bit(NamedPolicy::Subject::exchange);
constexpr uint32_t for_classic = subject_bit(NamedPolicy::Subject::classic_queue);
constexpr uint32_t for_quorum = subject_bit(NamedPolicy::Subject::quorum_queue);
constexpr uint32_t for_jms = subject_bit(NamedPolicy::Subject::jms_queue);
constexpr uint32_t for_queues = for_classic | for_quorum | for_jms;

struct PolicyWord {
  BytesView name;
  uint32_t subjects;
};

constexpr PolicyWord policy_targets[] = {{"all", for_exchanges | for_queues},
                                         {"exchanges", for_exchanges},
                                         {"queues", for_queues},
                                         {"classic_queues", for_classic | for_jms},
                                         {"quorum_queues", for_quorum},
                                         {"jms_queues", for_jms},
                                         {"streams", 0}};

/// As in RabbitMQ, a policy is not for a queue whose type lacks one of its keys.
constexpr PolicyWord policy_keys[] = {{"message-ttl", for_queues},
                                      {"expires", for_queues},
                                      {"max-length", for_queues},
                                      {"max-length-bytes", for_queues},
                                      {"overflow", for_queues},
                                      {"dead-letter-exchange", for_queues},
                                      {"dead-letter-routing-key", for_queues},
                                      {"delivery-limit", for_quorum | for_jms},
                                      {"dead-letter-strategy", for_quorum},
                                      {"expiry-queue", for_queues},
                                      {"alternate-exchange", for_queues},
                                      // These have no effect.
                                      {"consumer-timeout", for_queues},
                                      {"queue-version", for_queues},
                                      {"max-in-memory-length", for_queues},
                                      {"max-in-memory-bytes", for_queues},
                                      {"ha-mode", for_classic | for_jms},
                                      {"ha-params", for_classic | for_jms},
                                      {"ha-sync-mode", for_classic | for_jms},
                                      {"ha-sync-batch-size", for_classic | for_jms},
                                      {"ha-promote-on-shutdown", for_classic | for_jms},
                                      {"ha-promote-on-failure", for_classic | for_jms},
                                      {"queue-mode", for_classic | for_jms},
                                      {"queue-master-locator", for_classic | for_jms},
                                      {"queue-leader-locator", for_quorum},
                                      {"target-group-size", for_quorum},
                                      {"initial-cluster-size", 0},
                                      {"max-age", 0},
                                      {"stream-max-segment-size-bytes", 0},
                                      {"stream-filter-size-bytes", 0}};

std::optional<uint32_t> subjects_of(std::span<const PolicyWord> words, BytesView name) {
  const auto found = std::ranges::find(words, name, &PolicyWord::name);
  return found != words.end() ? std::optional(found->subjects) : std::nullopt;
}

}  // namespace

NamedPolicy NamedPolicy::from(const proto::NamedPolicy& stored) {
  NamedPolicy policy{.stored = stored,
                     .definition = FieldTable::decode(stored.definition()).value_or(FieldTable()),
                     .pattern = Pattern::compile(stored.pattern()).value_or(Pattern()),
                     .subjects = subjects_of(policy_targets, stored.apply_to()).value_or(0)};
  for (const auto& [key, value] : policy.definition.entries)
    policy.subjects &= subjects_of(policy_keys, key).value_or(0) | for_exchanges;
  return policy;
}

Status NamedPolicy::check(const proto::NamedPolicy& policy) {
  if (!subjects_of(policy_targets, policy.apply_to()))
    return fail(ErrorCode::invalid_argument,
                "'apply-to' must be all, exchanges, queues, classic_queues, quorum_queues, jms_queues or streams");
  TRY_STATUS(Pattern::compile(policy.pattern()));
  TRY(const FieldTable definition, FieldTable::decode(policy.definition()));
  if (definition.entries.empty()) return fail(ErrorCode::invalid_argument, "the policy's definition is empty");
  for (const auto& [key, value] : definition.entries)
    if (!subjects_of(policy_keys, key))
      return fail(ErrorCode::invalid_argument, "'{}' is not a supported key of a policy", key);
  return {};
}

bool NamedPolicy::is_for(Subject subject, BytesView name) const {
  return (subjects & subject_bit(subject)) != 0 && pattern.matches(name);
}

}  // namespace asterism::queues
