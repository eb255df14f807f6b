// Requests about producers and their transactions.
#pragma once

#include "services/log/kafka/messages/common.h"

namespace asterism::kafka {

struct InitProducerIdRequest {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  std::optional<std::string> transactional_id;
  int32_t transaction_timeout_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) {
    io(transactional_id, transaction_timeout_ms);
    if (io.version >= 3) io(producer_id, producer_epoch);
  }
};

struct InitProducerIdResponse {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) { io(throttle_time_ms, error, producer_id, producer_epoch); }
};

struct PartitionErrors {
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    void fields(auto& io) { io(index, error); }
  };
  std::string name;  // of their topic
  std::vector<Partition> partitions;
  void fields(auto& io) { io(name, partitions); }
};

struct AddPartitionsToTxnRequest {
  static constexpr ApiKey api = ApiKey::add_partitions_to_txn;
  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::vector<TopicPartitions> topics;
  void fields(auto& io) { io(transactional_id, producer_id, producer_epoch, topics); }
};

struct AddPartitionsToTxnResponse {
  static constexpr ApiKey api = ApiKey::add_partitions_to_txn;
  int32_t throttle_time_ms = 0;
  std::vector<PartitionErrors> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct AddOffsetsToTxnRequest {
  static constexpr ApiKey api = ApiKey::add_offsets_to_txn;
  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  std::string group_id;
  void fields(auto& io) { io(transactional_id, producer_id, producer_epoch, group_id); }
};

struct AddOffsetsToTxnResponse {
  static constexpr ApiKey api = ApiKey::add_offsets_to_txn;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  void fields(auto& io) { io(throttle_time_ms, error); }
};

struct EndTxnRequest {
  static constexpr ApiKey api = ApiKey::end_txn;
  std::string transactional_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  bool committed = false;
  void fields(auto& io) { io(transactional_id, producer_id, producer_epoch, committed); }
};

struct EndTxnResponse {
  static constexpr ApiKey api = ApiKey::end_txn;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) {
    io(throttle_time_ms, error);
    if (io.version >= 5) io(producer_id, producer_epoch);
  }
};

struct TxnOffsetCommitRequest {
  static constexpr ApiKey api = ApiKey::txn_offset_commit;
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;
    int32_t leader_epoch = -1;
    std::optional<std::string> metadata;
    void fields(auto& io) {
      io(index, offset);
      if (io.version >= 2) io(leader_epoch);
      io(metadata);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::string transactional_id, group_id;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t generation_id = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(transactional_id, group_id, producer_id, producer_epoch);
    if (io.version >= 3) io(generation_id, member_id, group_instance_id);
    io(topics);
  }
};

struct TxnOffsetCommitResponse {
  static constexpr ApiKey api = ApiKey::txn_offset_commit;
  int32_t throttle_time_ms = 0;
  std::vector<PartitionErrors> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct WriteTxnMarkersRequest {
  static constexpr ApiKey api = ApiKey::write_txn_markers;
  struct Marker {
    int64_t producer_id = -1;
    int16_t producer_epoch = -1;
    bool committed = false;
    std::vector<TopicPartitions> topics;
    int32_t coordinator_epoch = 0;
    void fields(auto& io) { io(producer_id, producer_epoch, committed, topics, coordinator_epoch); }
  };
  std::vector<Marker> markers;
  void fields(auto& io) { io(markers); }
};

struct WriteTxnMarkersResponse {
  static constexpr ApiKey api = ApiKey::write_txn_markers;
  struct Marker {
    int64_t producer_id = -1;
    std::vector<PartitionErrors> topics;
    void fields(auto& io) { io(producer_id, topics); }
  };
  std::vector<Marker> markers;
  void fields(auto& io) { io(markers); }
};

struct DescribeTransactionsRequest {
  static constexpr ApiKey api = ApiKey::describe_transactions;
  std::vector<std::string> transactional_ids;
  void fields(auto& io) { io(transactional_ids); }
};

struct DescribeTransactionsResponse {
  static constexpr ApiKey api = ApiKey::describe_transactions;
  struct Transaction {
    Error error = Error::none;
    std::string transactional_id, state;
    int32_t timeout_ms = 0;
    int64_t start_time_ms = -1, producer_id = -1;
    int16_t producer_epoch = -1;
    std::vector<TopicPartitions> topics;
    void fields(auto& io) {
      io(error, transactional_id, state, timeout_ms, start_time_ms, producer_id, producer_epoch, topics);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Transaction> transactions;
  void fields(auto& io) { io(throttle_time_ms, transactions); }
};

struct ListTransactionsRequest {
  static constexpr ApiKey api = ApiKey::list_transactions;
  std::vector<std::string> states;    // none: all
  std::vector<int64_t> producer_ids;  // none: all
  int64_t duration_ms = -1;
  std::optional<std::string> id_pattern;  // none, or empty: all
  void fields(auto& io) {
    io(states, producer_ids);
    if (io.version >= 1) io(duration_ms);
    if (io.version >= 2) io(id_pattern);
  }
};

struct ListTransactionsResponse {
  static constexpr ApiKey api = ApiKey::list_transactions;
  struct Transaction {
    std::string transactional_id;
    int64_t producer_id = -1;
    std::string state;
    void fields(auto& io) { io(transactional_id, producer_id, state); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<std::string> unknown_states;
  std::vector<Transaction> transactions;
  void fields(auto& io) { io(throttle_time_ms, error, unknown_states, transactions); }
};

/// From these versions on a producer speaks the second generation of transactions (KIP-890): a write adds its partition
/// or group, and each end gives the producer a new epoch.
inline constexpr int16_t adding_produce_version = 12, adding_offset_commit_version = 5, bumping_end_version = 5;

// Only brokers send later versions of AddPartitionsToTxn.
#define KAFKA_TRANSACTION_APIS(X)  \
  X(InitProducerId, 0, 4, 2)       \
  X(AddPartitionsToTxn, 0, 3, 3)   \
  X(AddOffsetsToTxn, 0, 4, 3)      \
  X(EndTxn, 0, 5, 3)               \
  X(WriteTxnMarkers, 0, 1, 1)      \
  X(TxnOffsetCommit, 0, 5, 3)      \
  X(DescribeTransactions, 0, 0, 0) \
  X(ListTransactions, 0, 2, 0)

}  // namespace asterism::kafka
