// Turns the commands of Redis's replication stream into numbered writes for the groups of a keyspace. Pure.
#pragma once

#include <map>
#include <optional>

#include "services/keys/commands/command.h"
#include "services/keys/keys.pb.h"

namespace asterism {

/// A transaction is one write in each group that it touches.
class FollowedWrites {
 public:
  struct Options {
    bool is_cluster = false;
    std::optional<uint64_t> only_database{};
  };
  /// Of the commands that were passed on. Deletions are counted apart, because Redis sends them for expiries too.
  struct Counts {
    uint64_t writes = 0, deletions = 0;
  };

  explicit FollowedWrites(Options options) : options_(options) {}

  /// Takes a packed request that is not empty. Errors: unsupported, for one that the keyspace cannot take; too_large.
  Status add(BytesView request);
  bool is_in_transaction() const { return is_in_transaction_; }
  bool has_ready() const { return !ready_.empty(); }
  /// All writes but those of an open transaction.
  void move_to(keys::proto::Follow& message);
  const Counts& counts() const { return counts_; }

 private:
  struct Open {
    keys::proto::Follow::Write write{};
    uint64_t selected = 0;  // behind its last request
  };

  Status add_write();
  Result<bool> is_wanted(const keys::Command& command) const;
  Status add_to_shards(const keys::Command& command);
  void add_to(uint32_t group, keys::Arguments arguments);
  void close_writes();
  std::unexpected<Error> refusal(std::string_view reason) const;

  const Options options_;
  std::vector<BytesView> arguments_;  // of the present request
  uint64_t database_ = 0;             // that the source has selected
  bool is_in_transaction_ = false;
  std::map<uint32_t, Open> open_;  // by group
  size_t open_bytes_ = 0;
  std::vector<keys::proto::Follow::Write> ready_;
  uint64_t last_number_ = 0;
  Counts counts_;
};

}  // namespace asterism
