// Copies keys and functions from a keyspace of this cluster to a target, through snapshots of the keyspace's groups.
#pragma once

#include <set>

#include "services/keys/cli/key_writer.h"
#include "services/keys/cli/keys_options.h"
#include "services/keys/cli/left_out.h"

namespace asterism {

/// Each key is replaced whole. A copy is repeated if a node of this cluster fails. The calls block, and run the core.
/// Errors of all calls: those of the source and the target. The arguments must outlive it.
class KeyCopier final : rdb::Sink {
 public:
  /// `expected`: see KeyWriter::Options.
  KeyCopier(const KeysOptions& options, RealCore& core, KeysClient& source, KeysTarget& target, MissingKeys* expected);

  /// The target must be empty.
  Status copy_all();
  /// Copies the keys with these names, of all databases, and deletes those that the source no longer has.
  Status copy_named(uint32_t group, const std::set<Bytes>& names);
  /// Replaces the target's functions if the source's have changed.
  Status copy_functions();
  /// Errors: unsupported, if the target could not take something. That was named.
  Status check_left_out() const;

  /// Of the keys so far. One may be counted more than once.
  uint64_t copied() const { return copied_; }
  /// Of the names that copy_named() has found in no database.
  uint64_t deleted() const { return deleted_; }
  /// Called for each piece of a snapshot. Its error ends the copy.
  std::function<Status()> on_progress = [] { return Status(); };

 private:
  Status begin(const rdb::Key& key) override;
  Status add(rdb::Step step) override { return writer_.add(std::move(step)); }
  Status end() override { return writer_.end(); }
  Status skip_key(const rdb::Key& key, const std::string& reason) override { return writer_.skip_key(key, reason); }
  Status add_library(BytesView code) override;
  Status skip_other(const std::string& what) override { return writer_.skip_other(what); }

  Status with_retries(const std::function<Status()>& attempt);
  Status copy_snapshot(boost::json::object wanted);
  Status copy_some(uint32_t group, std::span<const Bytes> names);
  Status delete_missing(uint64_t database, std::span<const Bytes> names);

  const KeysOptions& options_;
  RealCore& core_;
  KeysClient& source_;
  KeysTarget& target_;
  LeftOut left_out_{false};
  KeyWriter writer_;
  std::optional<uint32_t> first_group_;  // each group has all functions
  std::vector<Bytes> found_libraries_, copied_libraries_;
  /// Has each database of the source from which a key was ever copied; and, during copy_some(), the names found there.
  std::map<uint64_t, std::set<Bytes>> found_;
  bool notes_names_ = false;
  uint64_t copied_ = 0, deleted_ = 0;
};

}  // namespace asterism
