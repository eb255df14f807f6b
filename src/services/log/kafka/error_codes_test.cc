#include "services/log/kafka/error_codes.h"

#include <gtest/gtest.h>

#include <utility>

namespace asterism::kafka {

TEST(KafkaErrorCodes, AreTheNumbersOfTheProtocol) {
  using enum log::LogError;
  constexpr std::pair<log::LogError, int> codes[] = {
      {none, 0},
      {not_leader, 6},
      {timed_out, 7},
      {storage_failed, 56},
      {offset_out_of_range, 1},
      {corrupt_batch, 2},
      {unsupported_batch_format, 43},
      {batch_too_large, 10},
      {invalid_record, 87},
      {invalid_timestamp, 32},
      {sequence_out_of_order, 45},
      {stale_producer_epoch, 47},
      {not_coordinator, 16},
      {coordinator_loading, 14},
      {invalid_group_id, 24},
      {unknown_group, 69},
      {group_not_empty, 68},
      {group_full, 81},
      {join_too_large, 42},
      {invalid_session_timeout, 26},
      {protocol_mismatch, 23},
      {member_id_required, 79},
      {unknown_member, 25},
      {member_replaced, 82},
      {wrong_generation, 22},
      {rebalancing, 27},
      {protocol_unsupported, 35},
      {invalid_heartbeat, 42},
      {invalid_pattern, 128},
      {unsupported_assignor, 112},
      {unreleased_instance, 111},
      {fenced_member_epoch, 110},
      {stale_member_epoch, 113},
      {unknown_partition, 3},
      {offset_metadata_too_large, 12},
      {offset_rejected, 28},
      {topic_subscribed, 86},
  };
  for (const auto& [error, code] : codes) EXPECT_EQ(std::to_underlying(code_of(error)), code);
}

}  // namespace asterism::kafka
