// The errors of the log. Each protocol translates them into its own codes (kafka/error_codes.h).
#pragma once

#include <cstdint>
#include <expected>

namespace asterism::log {

/// The numbers are neither stored nor sent, so values may be added anywhere.
enum class LogError : uint8_t {
  none,

  // Partitions.
  not_leader,
  timed_out,         // the batch may or may not be stored
  too_few_replicas,  // are up for the topic's min.insync.replicas
  storage_failed,
  offset_out_of_range,
  corrupt_batch,
  unsupported_batch_format,
  batch_too_large,
  invalid_record,
  key_missing,        // in a compacted topic
  invalid_timestamp,  // it is further from now than the topic allows
  sequence_out_of_order,
  stale_producer_epoch,
  not_admitted,  // the transaction's coordinator must be asked again

  // Transactions.
  producer_fenced,
  unknown_transactional_id,
  invalid_transactional_id,
  invalid_transaction_timeout,
  invalid_transaction_state,
  not_in_transaction,   // the partition or group was not added to it
  transaction_ending,   // ask again
  transaction_limited,  // too many partitions, groups or transactional ids

  // Consumer groups.
  not_coordinator,
  coordinator_loading,
  invalid_group_id,
  unknown_group,
  group_not_empty,
  group_full,
  join_too_large,  // a name is too long, or there are too many protocols
  invalid_session_timeout,
  protocol_mismatch,
  member_id_required,
  unknown_member,
  member_replaced,  // another member has its instance id
  wrong_generation,
  rebalancing,
  protocol_unsupported,  // by the request's version
  invalid_heartbeat,
  invalid_pattern,
  unsupported_assignor,
  unreleased_instance,  // a member that has not left has the instance id
  fenced_member_epoch,  // the member must join again
  stale_member_epoch,   // the member may ask again with its next epoch

  // Committed offsets.
  unknown_partition,
  offset_metadata_too_large,
  offset_rejected,  // the group or its coordinator is full
  topic_subscribed,
  unstable_offset,  // a transaction that has not ended may change it

  // Records of share groups.
  invalid_acknowledgement,
  record_not_held,  // by this member: its lock may have expired
};
inline constexpr LogError last_log_error = LogError::record_not_held;

template <class T>
using Answer = std::expected<T, LogError>;

inline std::unexpected<LogError> refuse(LogError error) { return std::unexpected(error); }

}  // namespace asterism::log
