// The comparison that ends a move: which keys does the target lack? It compares names, not values.
#pragma once

#include "services/keys/cli/keys_client.h"
#include "services/keys/cli/spool.h"

namespace asterism {

/// A key that expires within a few seconds does not count as missing. The calls block, and run the core's event loop.
/// Errors of all calls: those of Spool and of the keyspaces. If either side forbids the commands, a warning says that
/// nothing was compared. The arguments must outlive this object.
class MissingKeys {
 public:
  MissingKeys(RealCore& core, KeysTarget& target) : core_(core), target_(target) {}

  /// Notes a key that was written to the target's present database. If there are many, they spill to a temporary file.
  Status expect(BytesView name, std::optional<uint64_t> expires_ms);
  /// Checks that the target has all keys that expect() has noted. Call it once.
  Status look_for_expected();
  /// Looks for the keys that the source has now, in each database whose number of keys differs. The target must have no
  /// keys of its own.
  Status look_for_those_of(KeysTarget& source, std::optional<uint64_t> only_database);

  uint64_t count() const { return count_; }
  /// Fails with not_found if any key is missing. The message names the first missing keys.
  Status check() const;

 private:
  Status look_for_batches();
  Status compare_databases(KeysTarget& source, std::optional<uint64_t> only_database);
  Status look_for_packed(BytesView packed);
  Status compare_database(KeysTarget& source);
  /// Runs `command` once for each name, with the name as its argument, and returns the replies.
  Result<boost::json::array> ask_about(KeysTarget& side, BytesView command, std::span<const Bytes> names);
  Result<boost::json::array> ask(KeysTarget& side, std::vector<KeysCommand> commands);
  /// The indexes of the names that the target lacks.
  Result<std::vector<size_t>> find_absent(std::span<const Bytes> names);
  void note_missing(BytesView name);

  RealCore& core_;
  KeysTarget& target_;
  Bytes batch_;                 // the latest expected keys: each one's database, expiry and name
  std::optional<Spool> spool_;  // earlier batches, each prefixed with its size
  uint64_t count_ = 0;
  std::string named_;
};

}  // namespace asterism
