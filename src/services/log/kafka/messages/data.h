// Requests about records and their offsets.
#pragma once

#include "services/log/kafka/messages/common.h"
#include "services/log/records/marker.h"

namespace asterism::kafka {

struct ProduceRequest {
  static constexpr ApiKey api = ApiKey::produce;
  struct Partition {
    int32_t index = 0;
    Records records;
    void fields(auto& io) { io(index, records); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::optional<std::string> transactional_id;
  int16_t acks = 0;
  int32_t timeout_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(transactional_id, acks, timeout_ms, topics); }
};

struct ProduceResponse {
  static constexpr ApiKey api = ApiKey::produce;
  struct RecordError {
    int32_t batch_index = 0;
    std::optional<std::string> message;
    void fields(auto& io) { io(batch_index, message); }
  };
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t base_offset = -1, log_append_time_ms = -1, log_start_offset = -1;
    std::vector<RecordError> record_errors;
    std::optional<std::string> error_message;
    void fields(auto& io) {
      io(index, error, base_offset, log_append_time_ms);
      if (io.version >= 5) io(log_start_offset);
      if (io.version >= 8) io(record_errors, error_message);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::vector<Topic> topics;
  int32_t throttle_time_ms = 0;
  void fields(auto& io) { io(topics, throttle_time_ms); }
};

inline constexpr int8_t read_committed = 1;  // an isolation level

struct FetchRequest {
  static constexpr ApiKey api = ApiKey::fetch;
  struct Partition {
    int32_t partition = 0, current_leader_epoch = -1;
    int64_t fetch_offset = 0;
    int32_t last_fetched_epoch = -1;
    int64_t log_start_offset = -1;
    int32_t max_bytes = 0;
    void fields(auto& io) {
      io(partition);
      if (io.version >= 9) io(current_leader_epoch);
      io(fetch_offset);
      if (io.version >= 12) io(last_fetched_epoch);
      if (io.version >= 5) io(log_start_offset);
      io(max_bytes);
    }
  };
  struct Topic {
    std::string name;  // up to version 12, and the id from there on
    Uuid id;
    std::vector<Partition> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  struct Forgotten {
    std::string name;
    Uuid id;
    std::vector<int32_t> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  int32_t replica_id = -1, max_wait_ms = 0, min_bytes = 0, max_bytes = INT32_MAX;
  int8_t isolation_level = 0;
  int32_t session_id = 0, session_epoch = -1;
  std::vector<Topic> topics;
  std::vector<Forgotten> forgotten;
  std::string rack_id;
  void fields(auto& io) {
    io(replica_id, max_wait_ms, min_bytes, max_bytes, isolation_level);
    if (io.version >= 7) io(session_id, session_epoch);
    io(topics);
    if (io.version >= 7) io(forgotten);
    if (io.version >= 11) io(rack_id);
  }
};

struct FetchResponse {
  static constexpr ApiKey api = ApiKey::fetch;
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t high_watermark = -1, last_stable_offset = -1, log_start_offset = -1;
    std::optional<std::vector<AbortedTransaction>> aborted;
    int32_t preferred_read_replica = -1;
    Records records;
    void fields(auto& io) {
      io(index, error, high_watermark, last_stable_offset);
      if (io.version >= 5) io(log_start_offset);
      io(aborted);
      if (io.version >= 11) io(preferred_read_replica);
      io(records);
    }
  };
  struct Topic {
    std::string name;
    Uuid id;
    std::vector<Partition> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int32_t session_id = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 7) io(error, session_id);
    io(topics);
  }
};

inline constexpr int64_t latest_timestamp = -1, earliest_timestamp = -2, max_timestamp = -3;
inline constexpr int64_t earliest_local_timestamp = -4, latest_tiered_timestamp = -5;

struct ListOffsetsRequest {
  static constexpr ApiKey api = ApiKey::list_offsets;
  struct Partition {
    int32_t index = 0, current_leader_epoch = -1;
    int64_t timestamp = 0;
    void fields(auto& io) {
      io(index);
      if (io.version >= 4) io(current_leader_epoch);
      io(timestamp);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t replica_id = -1;
  int8_t isolation_level = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(replica_id);
    if (io.version >= 2) io(isolation_level);
    io(topics);
  }
};

struct ListOffsetsResponse {
  static constexpr ApiKey api = ApiKey::list_offsets;
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t timestamp = -1, offset = -1;
    int32_t leader_epoch = -1;
    void fields(auto& io) {
      io(index, error, timestamp, offset);
      if (io.version >= 4) io(leader_epoch);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    if (io.version >= 2) io(throttle_time_ms);
    io(topics);
  }
};

struct DeleteRecordsRequest {
  static constexpr ApiKey api = ApiKey::delete_records;
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;  // -1: the end
    void fields(auto& io) { io(index, offset); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  void fields(auto& io) { io(topics, timeout_ms); }
};

struct DeleteRecordsResponse {
  static constexpr ApiKey api = ApiKey::delete_records;
  struct Partition {
    int32_t index = 0;
    int64_t low_watermark = -1;
    Error error = Error::none;
    void fields(auto& io) { io(index, low_watermark, error); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct OffsetForLeaderEpochRequest {
  static constexpr ApiKey api = ApiKey::offset_for_leader_epoch;
  struct Partition {
    int32_t index = 0, current_leader_epoch = -1, leader_epoch = 0;
    void fields(auto& io) { io(index, current_leader_epoch, leader_epoch); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t replica_id = -2;
  std::vector<Topic> topics;
  void fields(auto& io) {
    if (io.version >= 3) io(replica_id);
    io(topics);
  }
};

struct OffsetForLeaderEpochResponse {
  static constexpr ApiKey api = ApiKey::offset_for_leader_epoch;
  struct Partition {
    Error error = Error::none;
    int32_t index = 0, leader_epoch = -1;
    int64_t end_offset = -1;
    void fields(auto& io) { io(error, index, leader_epoch, end_offset); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct DescribeLogDirsRequest {
  static constexpr ApiKey api = ApiKey::describe_log_dirs;
  std::optional<std::vector<TopicPartitions>> topics;  // null: all
  void fields(auto& io) { io(topics); }
};

struct DescribeLogDirsResponse {
  static constexpr ApiKey api = ApiKey::describe_log_dirs;
  struct Partition {
    int32_t index = 0;
    int64_t size = 0, offset_lag = 0;
    bool is_future = false;
    void fields(auto& io) { io(index, size, offset_lag, is_future); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  struct Directory {
    Error error = Error::none;
    std::string path;
    std::vector<Topic> topics;
    int64_t total_bytes = -1, usable_bytes = -1;
    void fields(auto& io) {
      io(error, path, topics);
      if (io.version >= 4) io(total_bytes, usable_bytes);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<Directory> directories;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 3) io(error);
    io(directories);
  }
};

struct DescribeProducersRequest {
  static constexpr ApiKey api = ApiKey::describe_producers;
  std::vector<TopicPartitions> topics;
  void fields(auto& io) { io(topics); }
};

struct DescribeProducersResponse {
  static constexpr ApiKey api = ApiKey::describe_producers;
  struct Producer {
    int64_t id = 0;
    int32_t epoch = 0, last_sequence = -1;
    int64_t last_timestamp = -1;
    int32_t coordinator_epoch = -1;
    int64_t transaction_start_offset = -1;
    void fields(auto& io) { io(id, epoch, last_sequence, last_timestamp, coordinator_epoch, transaction_start_offset); }
  };
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    std::optional<std::string> error_message;
    std::vector<Producer> producers;
    int64_t compacted_end = 0;  // Asterism's own, for `topic show`: clients skip tags that they do not know
    void fields(auto& io) {
      io(index, error, error_message, producers);
      io.tagged([&](auto&& field) {
        if (compacted_end != 0 || decodes(io)) field(20'000, compacted_end);
      });
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

#define KAFKA_PRODUCE_API(X) X(Produce, 3, 12, 9)

#define KAFKA_DATA_APIS(X)         \
  X(Fetch, 4, 13, 12)              \
  X(ListOffsets, 1, 9, 6)          \
  X(DeleteRecords, 0, 2, 2)        \
  X(OffsetForLeaderEpoch, 2, 4, 4) \
  X(DescribeLogDirs, 0, 4, 2)      \
  X(DescribeProducers, 0, 0, 0)

}  // namespace asterism::kafka
