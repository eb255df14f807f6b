// One Redis key while a command works on it. Pure.
#pragma once

#include "services/keys/store/tree.h"

namespace asterism::keys {

class Keyspace;

/// The numbers are stored.
enum class Type : uint8_t { none = 0, string = 1, list = 2, set = 3, zset = 4, hash = 5, stream = 6, json = 7 };

/// As TYPE answers.
BytesView name_of(Type type);

/// Comes from Keyspace::open(). A command has at most one of these for a key that it changes. Errors of all calls:
/// those of Tree.
class Key {
 public:
  /// A longer string lies in the tree, in chunks of this size. Missing bytes there are zeros.
  static constexpr uint64_t chunk_bytes = 16 << 10;

  /// For Keyspace, which constructs it inside a Result.
  Key(Keyspace& keyspace, uint32_t database, BytesView name);

  /// When it was opened or last saved.
  bool exists() const { return stored_.type != Type::none; }
  BytesView name() const { return name_; }
  /// Changes with each save(). 0 if the key does not exist.
  uint64_t version() const { return stored_.version; }
  /// What it counts for in a budget while it stays open. Replicas must agree on it, so it is no `sizeof`.
  uint64_t held_bytes() const { return exists() ? 4 * Tree::page_bytes_max : 248; }

  /// Drops its value and expiry.
  Status reset(Type new_type);
  /// Takes the type, value and expiry of a key that has no unsaved changes, and removes that one.
  Status move_from(Key& source);
  Status copy_from(Key& source);
  /// Writes it. A list, set, sorted set or hash without members is removed, as is a key whose expiry has passed.
  Status save();
  Status remove();

  // Of a string, and of the text of a JSON document.

  uint64_t length() const { return is_chunked() ? count : text_.size(); }
  /// All of it without a copy, until it changes. None if it lies in chunks.
  std::optional<BytesView> short_text() const { return is_chunked() ? std::nullopt : std::optional<BytesView>(text_); }
  /// Fewer bytes at its end.
  Result<Bytes> read(uint64_t offset = 0, uint64_t size = UINT64_MAX);
  /// Extends it with zeros as far as needed.
  Status write(uint64_t offset, BytesView bytes);
  /// Gives it this value, and keeps its expiry.
  Status assign(BytesView bytes, Type text_type = Type::string);
  bool has_text() const { return type == Type::string || type == Type::json; }

  // Of a hash. `field` is the field's key in the tree. A field that expires has two more entries, behind all fields.

  /// As `expiry_ms`, and with the same 0.
  Result<uint64_t> expiry_of(BytesView field);
  /// `before_ms` is what expiry_of() says.
  Status change_expiry(BytesView field, uint64_t before_ms, uint64_t after_ms);
  /// Whether a field with this expiry is one of the `expired_fields`.
  bool hides(uint64_t field_expiry_ms) const;
  /// When it was opened or last saved. 0: no field expires.
  uint64_t first_field_expiry_ms() const { return stored_.first_field_ms; }

  Type type = Type::none;
  /// It exists up to and including this millisecond since 1970. 0: for ever.
  uint64_t expiry_ms = 0;
  Tree members;
  /// The length of a string in chunks, or the number of fields that a hash has ever got.
  uint64_t count = 0;
  /// The fields of a hash that have an expiry.
  uint64_t expiring_fields = 0;
  /// Those of them that had expired when it was opened, and were too many to be removed then. No reply may show them.
  uint64_t expired_fields = 0;

 private:
  friend class Keyspace;
  struct Stored {
    Type type = Type::none;
    uint64_t version = 0, expiry_ms = 0;
    /// The earliest expiry of a field, and the latest if all fields have one. 0: none.
    uint64_t first_field_ms = 0, last_field_ms = 0;

    /// Takes the beginning of a record.
    static Stored read(ByteReader& in);
  };

  Bytes record_key(uint64_t space);
  Status load(BytesView record);
  Result<Bytes> encode();
  Status take_value(Key& source);
  bool is_chunked() const { return has_text() && count > 0; }
  Status write_chunks(uint64_t offset, BytesView bytes);
  uint64_t field_count() const { return members.size() - 2 * expiring_fields; }
  Status find_field_expiries(Stored& stored);
  Status remove_expired_fields(uint64_t work);

  Keyspace* keyspace_;
  uint32_t database_;
  Bytes name_;
  std::optional<uint64_t> order_;  // layout::order_of(name_), once it was needed
  Stored stored_;
  Bytes text_;  // of a string that is not in chunks
};

}  // namespace asterism::keys
