// Writes the keys of an RDB file to the cluster, in batches.
#pragma once

#include "services/keys/cli/missing_keys.h"
#include "services/keys/rdb/rdb_reader.h"

namespace asterism {

/// A key appears whole or not at all. A short string is one SET. Any other value is built under a draft name in the
/// key's slot, and renamed after all its commands have succeeded. The drafts of an interrupted import expire.
class KeyWriter final : public rdb::Sink {
 public:
  struct Options {
    bool replaces = false;
    /// Sends nothing, and only reports what it would leave out.
    bool only_checks = false;
    /// Keys whose time has passed are written too, for a source that is followed and may still extend their time.
    bool keeps_expired = false;
    std::optional<uint64_t> only_database{};
    /// Makes the draft names differ from those of other imports.
    std::string token{};
    /// Is told what is not imported, and why.
    std::function<void(const std::string&)> report{};
    /// Is told each key that is written, unless it has fields that expire. May be null.
    MissingKeys* expected = nullptr;
  };
  struct Counts {
    uint64_t imported = 0, existing = 0, expired = 0, left_out = 0;
    /// Pending entries whose entry was deleted from the stream: no command restores them.
    uint64_t dropped_pending = 0;
  };

  /// The core and the client must outlive it. The calls block, and run the core.
  KeyWriter(RealCore& core, KeysTarget& client, Options options);

  Status begin(const rdb::Key& key) override;
  Status add(rdb::Step step) override;
  Status end() override;
  Status skip_key(const rdb::Key& key, const std::string& reason) override;
  Status add_library(BytesView code) override;
  Status skip_other(const std::string& what) override;
  /// Writes what has been gathered. Call it after the last key.
  Status flush();

  /// Whether the latest error came because a node failed. That node's batch may or may not have run.
  bool has_lost_node() const { return has_lost_node_; }
  /// Prepares for reading the source again after a node failed, and deletes the unfinished drafts. If the source
  /// repeats its keys in the same order, those that have been written are skipped.
  Status rewind(bool is_same_source);

  const Counts& counts() const { return counts_; }

 private:
  /// A key whose value is complete, and that gets its name with the next flush().
  struct Finished {
    rdb::Key key{};
    Bytes draft{};  // empty: `commands` is one SET
    bool has_expiring_field = false;
    std::vector<KeysCommand> commands{};
  };

  /// Counts an item of the source. False if it was dealt with before a rewind().
  bool next_item() { return ++items_ > settled_items_; }
  bool is_wanted(const rdb::Key& key) const;
  Status leave_out(const rdb::Key& key, const std::string& reason);
  Status leave_out(const std::string& what);
  Bytes draft_name_for(BytesView name);
  Status queue_step();
  Status queue(KeysCommand command);
  Status queue_through_script(const KeysCommand& command);
  Status send_large(KeysCommand command);
  Status make_room(size_t cost);
  Status finish(Finished finished);
  Status abandon_key(const std::string& reason);
  Result<boost::json::array> await_replies(Task<Result<boost::json::array>> call);
  Status send_building();
  Status send_finished();

  RealCore& core_;
  KeysTarget& client_;
  const Options options_;
  Counts counts_;
  std::vector<uint32_t> tag_of_slot_;  // a number whose text hashes to the slot
  uint64_t drafts_ = 0;

  uint64_t items_ = 0;  // keys and other items of the source, with the present one
  /// As of the last flush() that succeeded.
  uint64_t settled_items_ = 0;
  Counts settled_counts_;
  std::vector<Bytes> open_drafts_;  // may exist in the cluster
  bool has_lost_node_ = false;

  std::optional<rdb::Key> key_;    // none while a key is skipped
  Bytes draft_;                    // empty until the key's first command is queued
  std::optional<rdb::Step> step_;  // not queued yet, so that further members can join it
  size_t step_cost_ = 0;
  size_t steps_ = 0;  // that were queued for the key
  bool has_expiring_field_ = false;
  bool may_lose_draft_ = false;  // rightly, since all its fields so far may expire

  std::vector<KeysCommand> building_;
  std::vector<Finished> finished_;
  size_t cost_ = 0;  // of both
};

}  // namespace asterism
