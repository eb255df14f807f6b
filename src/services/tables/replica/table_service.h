// What a protocol face asks of the data store.
#pragma once

#include <expected>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/runtime/task.h"
#include "services/tables/language/consistency.h"
#include "services/tables/replica/read_page.h"
#include "services/tables/schema/schema.h"

namespace asterism::tables {

/// Why a request did not reach its consistency level, in the terms of the CQL errors.
struct RequestFailure {
  enum class Kind : uint8_t {
    unavailable,  // too few replicas are up: nothing was done
    timeout,      // too few answered in time: a write may still take effect
    failure,      // too many replicas refused
    overloaded,   // this node has too much to do: nothing was done
    invalid,      // the table or keyspace went away, or the request passes a limit
  };
  Kind kind = Kind::failure;
  Consistency consistency = Consistency::one;
  uint32_t required = 0;
  uint32_t received = 0;            // alive where unavailable
  std::vector<std::string> failed;  // the hosts of the replicas that refused
  bool data_present = false;        // reads: the replica asked for data answered
  bool of_batch_log = false;        // timeout: none of the mutations was sent
  bool of_commit = false;           // a conditional write is decided, and the next serial read shows it
  std::string message;
};
/// The message of a failure ends so where replicas refused a write because their disks are full.
inline constexpr std::string_view disk_is_full = "the disk is full";

template <class T>
using Served = std::expected<T, RequestFailure>;

struct TableMutation {
  TablePtr table;
  Mutation mutation;
};

/// What a conditional write changes.
struct Decision {
  Mutation mutation;
  int64_t newest_us = 0;  // the next conditional write of the partition gets a later timestamp
};

struct ConditionalWrite {
  TablePtr table;
  ReadCommand read;  // of one partition
  Consistency serial = Consistency::serial;
  Consistency commit = Consistency::quorum;
  Instant deadline;
  /// Gets all pages of `read`, and the timestamp for the changes. Yields nothing if the conditions do not hold; it may
  /// then be called again with newer rows, and the last call counts.
  std::function<std::optional<Decision>(std::span<ReadPage> pages, int64_t timestamp_us)> decide;
};

/// Writes and reads with tunable consistency. Deadlines are enforced inside.
class TableService {
 public:
  virtual ~TableService() = default;
  /// Writes to every replica of the partition; returns when the level is reached. Replicas that do not answer get the
  /// mutation later, by a hint.
  virtual Task<Served<void>> write(TablePtr table, Mutation mutation, Consistency consistency, Instant deadline) = 0;
  /// Several mutations. Logged: all of them or, where this node dies in between, all of them later.
  virtual Task<Served<void>> write_batch(std::vector<TableMutation> mutations, bool logged, Consistency consistency,
                                         Instant deadline) = 0;
  /// Reads and writes a partition in one step, linearizable with its other conditional writes and serial reads.
  /// `write` must outlive the task.
  virtual Task<Served<void>> write_if(const ConditionalWrite& write) = 0;
  /// Adds to counters. The mutations have only live cells without paths, whose values are the increments as bigint.
  /// Each increment is added at most once.
  virtual Task<Served<void>> increment(std::vector<TableMutation> increments, Consistency consistency,
                                       Instant deadline) = 0;
  /// Reads one partition, or a range of tokens over as many shards as it takes to fill row_limit. Replicas that differ
  /// are repaired before it returns. A page may hold fewer rows than the limit although more follow: `complete` tells.
  /// Serial levels are for one partition. Table and command must outlive the task.
  virtual Task<Served<ReadPage>> read(const TablePtr& table, const ReadCommand& command, Consistency consistency,
                                      Instant deadline) = 0;
  /// As read(), but may leave out rows that one of the lookups does not find, and give more rows than row_limit. The
  /// caller still filters. There is at least one lookup, and they outlive the task. A range must have an end.
  virtual Task<Served<ReadPage>> search(const TablePtr& table, const ReadCommand& command,
                                        std::span<const IndexLookup> /*lookups*/, Consistency consistency,
                                        Instant deadline) {
    return read(table, command, consistency, deadline);
  }
  /// A read of this partition comes soon: what this node's caches hold of it is fetched from memory meanwhile.
  virtual void prefetch(const ReadCommand& /*command*/) {}
};

}  // namespace asterism::tables
