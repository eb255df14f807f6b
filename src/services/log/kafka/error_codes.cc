#include "services/log/kafka/error_codes.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace asterism::kafka {

using log::LogError;

/// In the order of LogError.
constexpr std::pair<LogError, Error> log_error_codes[] = {
    {LogError::none, Error::none},
    {LogError::not_leader, Error::not_leader_or_follower},
    {LogError::timed_out, Error::request_timed_out},
    {LogError::too_few_replicas, Error::not_enough_replicas},
    {LogError::storage_failed, Error::storage_error},
    {LogError::offset_out_of_range, Error::offset_out_of_range},
    {LogError::corrupt_batch, Error::corrupt_message},
    {LogError::unsupported_batch_format, Error::unsupported_for_message_format},
    {LogError::batch_too_large, Error::message_too_large},
    {LogError::invalid_record, Error::invalid_record},
    {LogError::key_missing, Error::invalid_record},
    {LogError::invalid_timestamp, Error::invalid_timestamp},
    {LogError::sequence_out_of_order, Error::out_of_order_sequence_number},
    {LogError::stale_producer_epoch, Error::invalid_producer_epoch},
    {LogError::not_admitted, Error::not_enough_replicas},  // as in Kafka: producers retry it
    {LogError::producer_fenced, Error::producer_fenced},
    {LogError::unknown_transactional_id, Error::invalid_producer_id_mapping},
    {LogError::invalid_transactional_id, Error::invalid_request},
    {LogError::invalid_transaction_timeout, Error::invalid_transaction_timeout},
    {LogError::invalid_transaction_state, Error::invalid_txn_state},
    {LogError::not_in_transaction, Error::transaction_abortable},
    {LogError::transaction_ending, Error::concurrent_transactions},
    {LogError::transaction_limited, Error::policy_violation},
    {LogError::not_coordinator, Error::not_coordinator},
    {LogError::coordinator_loading, Error::coordinator_load_in_progress},
    {LogError::invalid_group_id, Error::invalid_group_id},
    {LogError::unknown_group, Error::group_id_not_found},
    {LogError::group_not_empty, Error::non_empty_group},
    {LogError::group_full, Error::group_max_size_reached},
    {LogError::join_too_large, Error::invalid_request},
    {LogError::invalid_session_timeout, Error::invalid_session_timeout},
    {LogError::protocol_mismatch, Error::inconsistent_group_protocol},
    {LogError::member_id_required, Error::member_id_required},
    {LogError::unknown_member, Error::unknown_member_id},
    {LogError::member_replaced, Error::fenced_instance_id},
    {LogError::wrong_generation, Error::illegal_generation},
    {LogError::rebalancing, Error::rebalance_in_progress},
    {LogError::protocol_unsupported, Error::unsupported_version},
    {LogError::invalid_heartbeat, Error::invalid_request},
    {LogError::invalid_pattern, Error::invalid_regular_expression},
    {LogError::unsupported_assignor, Error::unsupported_assignor},
    {LogError::unreleased_instance, Error::unreleased_instance_id},
    {LogError::fenced_member_epoch, Error::fenced_member_epoch},
    {LogError::stale_member_epoch, Error::stale_member_epoch},
    {LogError::unknown_partition, Error::unknown_topic_or_partition},
    {LogError::offset_metadata_too_large, Error::offset_metadata_too_large},
    {LogError::offset_rejected, Error::invalid_commit_offset_size},
    {LogError::topic_subscribed, Error::group_subscribed_to_topic},
    {LogError::unstable_offset, Error::unstable_offset_commit},
    {LogError::invalid_acknowledgement, Error::invalid_request},
    {LogError::record_not_held, Error::invalid_record_state},
};
static_assert(std::size(log_error_codes) == std::to_underlying(log::last_log_error) + 1);
static_assert(std::ranges::adjacent_find(log_error_codes, std::greater_equal(), &std::pair<LogError, Error>::first) ==
              std::end(log_error_codes));

Error code_of(LogError error) { return log_error_codes[std::to_underlying(error)].second; }

}  // namespace asterism::kafka
