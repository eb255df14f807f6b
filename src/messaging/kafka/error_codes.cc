#include "messaging/kafka/error_codes.h"

namespace asterism::kafka {

Error code_of(messaging::LogError error) {
  using messaging::LogError;
  switch (error) {
    case LogError::none:
      return Error::none;
    case LogError::not_leader:
      return Error::not_leader_or_follower;
    case LogError::timed_out:
      return Error::request_timed_out;
    case LogError::storage_failed:
      return Error::storage_error;
    case LogError::offset_out_of_range:
      return Error::offset_out_of_range;
    case LogError::corrupt_batch:
      return Error::corrupt_message;
    case LogError::unsupported_batch_format:
      return Error::unsupported_for_message_format;
    case LogError::batch_too_large:
      return Error::message_too_large;
    case LogError::invalid_record:
    case LogError::key_missing:
      return Error::invalid_record;
    case LogError::invalid_timestamp:
      return Error::invalid_timestamp;
    case LogError::sequence_out_of_order:
      return Error::out_of_order_sequence_number;
    case LogError::stale_producer_epoch:
      return Error::invalid_producer_epoch;
    case LogError::not_admitted:
      return Error::not_enough_replicas;  // as in Kafka: producers retry it
    case LogError::producer_fenced:
      return Error::producer_fenced;
    case LogError::unknown_transactional_id:
      return Error::invalid_producer_id_mapping;
    case LogError::invalid_transactional_id:
      return Error::invalid_request;
    case LogError::invalid_transaction_timeout:
      return Error::invalid_transaction_timeout;
    case LogError::invalid_transaction_state:
      return Error::invalid_txn_state;
    case LogError::not_in_transaction:
      return Error::transaction_abortable;
    case LogError::transaction_ending:
      return Error::concurrent_transactions;
    case LogError::transaction_limited:
      return Error::policy_violation;
    case LogError::unstable_offset:
      return Error::unstable_offset_commit;
    case LogError::not_coordinator:
      return Error::not_coordinator;
    case LogError::coordinator_loading:
      return Error::coordinator_load_in_progress;
    case LogError::invalid_group_id:
      return Error::invalid_group_id;
    case LogError::unknown_group:
      return Error::group_id_not_found;
    case LogError::group_not_empty:
      return Error::non_empty_group;
    case LogError::group_full:
      return Error::group_max_size_reached;
    case LogError::join_too_large:
      return Error::invalid_request;
    case LogError::invalid_session_timeout:
      return Error::invalid_session_timeout;
    case LogError::protocol_mismatch:
      return Error::inconsistent_group_protocol;
    case LogError::member_id_required:
      return Error::member_id_required;
    case LogError::unknown_member:
      return Error::unknown_member_id;
    case LogError::member_replaced:
      return Error::fenced_instance_id;
    case LogError::wrong_generation:
      return Error::illegal_generation;
    case LogError::rebalancing:
      return Error::rebalance_in_progress;
    case LogError::protocol_unsupported:
      return Error::unsupported_version;
    case LogError::invalid_heartbeat:
      return Error::invalid_request;
    case LogError::invalid_pattern:
      return Error::invalid_regular_expression;
    case LogError::unsupported_assignor:
      return Error::unsupported_assignor;
    case LogError::unreleased_instance:
      return Error::unreleased_instance_id;
    case LogError::fenced_member_epoch:
      return Error::fenced_member_epoch;
    case LogError::stale_member_epoch:
      return Error::stale_member_epoch;
    case LogError::unknown_partition:
      return Error::unknown_topic_or_partition;
    case LogError::offset_metadata_too_large:
      return Error::offset_metadata_too_large;
    case LogError::offset_rejected:
      return Error::invalid_commit_offset_size;
    case LogError::topic_subscribed:
      return Error::group_subscribed_to_topic;
  }
  return Error::unknown_server_error;
}

}  // namespace asterism::kafka
