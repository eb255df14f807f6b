// Hashes as other commands use them. Pure.
#pragma once

#include "services/keys/store/key.h"

namespace asterism::keys {

/// A field of a hash, which may be missing. One that has expired is missing. The hash must outlive it, and the caller
/// saves that. Errors of all calls: those of Tree.
class HashField {
 public:
  static Result<HashField> find(Key& hash, BytesView name);

  /// As find() has found it.
  std::optional<BytesView> value() const;
  /// 0: none.
  uint64_t expiry_ms() const { return stored_ ? expiry_ms_ : 0; }
  /// Keeps the expiry.
  Status set(BytesView value);
  Status set_expiry(uint64_t time_ms);
  Status remove();

 private:
  HashField(Key& hash, Bytes key) : hash_(hash), key_(std::move(key)) {}

  Key& hash_;
  Bytes key_;
  std::optional<Bytes> stored_;
  uint64_t expiry_ms_ = 0;  // also of a field that has expired
};

Result<std::optional<Bytes>> field_of(Key& hash, BytesView name);
/// From a field's value in the tree.
BytesView value_of_field(BytesView stored);
/// In the order of HGETALL, with Key::expired_fields. None for a hash that is too large to have that of insertion.
Result<std::optional<std::vector<Tree::Item>>> ordered_fields(Key& hash);

}  // namespace asterism::keys
