// The versions of one key while a command changes them. Nothing reaches the map before commit(). Pure.
#pragma once

#include "services/files/flat/records.h"

namespace asterism::flat {

class KeyVersions {
 public:
  /// `map`, `pieces` and `key` must outlive the result. `pieces` keeps track of shared and released pieces.
  static Result<KeyVersions> read(OrderedMap& map, const Names& pieces, uint64_t bucket, BytesView key);

  const KeyHead& head() const { return head_; }
  /// Whether the latest version is an object.
  bool has_object() const { return head_.versions() > 0 && !head_.is_marker(); }
  /// `version`: a number, null_version, or none for the latest.
  Result<std::optional<ObjectVersion>> find(std::optional<uint64_t> version) const;

  /// Removes the version, releases its pieces except those of `kept`, and returns its content.
  Result<Content> remove(const ObjectVersion& version, const Content& kept = Content());
  /// The version's number must be unused. Remove the old null version before adding another.
  void add(const ObjectVersion& version);
  /// The caller may append further changes that belong to the command.
  Names::Changes& changes() { return changes_; }
  Status commit();

 private:
  KeyVersions(OrderedMap& map, const Names& pieces, uint64_t bucket, BytesView key, KeyHead head);
  Bytes head_key() const;
  void set_latest(const ObjectVersion& version);
  Status find_latest();

  OrderedMap& map_;
  const Names& pieces_;
  uint64_t bucket_;
  BytesView key_;
  KeyHead head_;
  Bytes old_head_key_;  // empty: the key had no head
  bool knows_latest_ = true;
  Names::Changes changes_;
};

}  // namespace asterism::flat
