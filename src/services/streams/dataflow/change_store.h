// Changes that may be more than fit in memory. One thread at a time may use them.
#pragma once

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

/// All changes are added before the first is read. After an error it can only be destroyed.
class ChangeStore {
 public:
  /// How far one reader has come.
  struct Position {
    Bytes key{};
    bool is_at_retractions = false, has_seen_retraction = false, has_ended = false;
  };

  virtual ~ChangeStore() = default;
  virtual SqlStatus add(const Change& change) = 0;
  /// The next changes, until they have `bytes` by memory_of(). There may be none before the end.
  virtual SqlResult<Changes> read(Position& position, uint64_t bytes) = 0;
};

/// Sums the weights of each row. It yields the additions in the order, with ties by the whole row, and then the
/// retractions. So a reader that stops anywhere has retracted nothing that is yet to be added.
class SortedChanges final : public ChangeStore {
 public:
  SortedChanges(Spill spill, std::vector<SortKey> order) : order_(std::move(order)), weights_(spill, Fold::sum) {}

  SqlStatus add(const Change& change) override;
  SqlResult<Changes> read(Position& position, uint64_t bytes) override;
  uint64_t memory_bytes() const { return weights_.memory_bytes(); }
  bool has_files() const { return weights_.has_files(); }

 private:
  std::vector<SortKey> order_;
  /// By the order's keys, append_row(), and the size of the order's keys as a u32.
  SpillingMap weights_;
};

/// Keeps the changes in a file, and yields them as they were added.
class ChangesInFile final : public ChangeStore {
 public:
  explicit ChangesInFile(std::unique_ptr<Run> empty) : run_(std::move(empty)) {}

  SqlStatus add(const Change& change) override;
  SqlResult<Changes> read(Position& position, uint64_t bytes) override;

 private:
  /// By each change's number: its weight as a u64, and append_row().
  std::unique_ptr<Run> run_;
  Bytes value_;  // keeps its memory
  bool is_finished_ = false;
};

/// Fails with the first of these rows of error_columns(), if there is one.
SqlStatus check_errors(ChangeStore& errors);

}  // namespace asterism::streams
