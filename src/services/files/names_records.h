// What is stored of names, and the way from a path to it.
#pragma once

#include <algorithm>

#include "services/files/names.h"

namespace asterism {

namespace names {

// Keys: a letter, and numbers in big-endian order.
//   e <directory's id> <name>  an entry; the root is "" in 0, and so are, by their ids, removed files that are open
//   i <id>                     where that entry is: <directory's id> <name>
//   f <id> <directory's id> <name>  a further name of that file: the entry there has only its id
//   d <directory's id>         a removed directory whose entries wait for sweep()
//   q <directory's id>         its quota: Names::Account
//   p <piece's id>             a released piece: its bytes, as a varint
//   s <piece's id>             a shared piece: how many files have it beside one, as a varint
//   t, u, v                    multipart uploads: see names_objects.h
//   n                          the next id
constexpr uint64_t root_id = 1, nowhere_id = 0;
/// The name in the root of Names::services_path. It is no UTF-8, so that no path has it and it sorts behind all others.
constexpr BytesView services_name = "\xff";

constexpr uint16_t readable = 4;
constexpr uint16_t writable = 2;
constexpr uint16_t passable = 1;
constexpr uint16_t mode_bits = 07777;
constexpr uint16_t sticky = 01000;
constexpr uint16_t set_ids = 06000;

Bytes key_of(char kind, uint64_t id, BytesView name = {});
constexpr size_t name_begin = 1 + sizeof(uint64_t);  // in an entry's key
Bytes link_key(uint64_t id, BytesView entry_key);
Bytes link_to(uint64_t id);
bool is_link(BytesView value);
/// Says where an entry is.
OrderedMap::Change located(uint64_t id, BytesView entry_key);

Names::Entry take_entry(ByteReader& in);
std::unexpected<Error> malformed(BytesView key);

template <class Message>
Result<Message> decode_record(BytesView key, BytesView value) {
  Message message;
  if (!message.ParseFromArray(value.data(), static_cast<int>(value.size()))) return malformed(key);
  return message;
}

/// The default link count, which need not be stored.
uint64_t usual_links(const Names::Entry& entry);

/// A path for a message, which may be any bytes until it was checked.
std::string shown(BytesView path);
bool belongs_to(const Names::Caller& caller, BytesView group);
bool may(const Names::Caller& caller, const Names::Entry& entry, uint16_t access);
/// Of a file that was removed while it was open: whether the caller may still use it.
bool keeps(const Names::Caller& caller, const Names::Entry& removed);
std::unexpected<Error> denied(const Names::Caller& caller, BytesView path, std::string_view what);
/// Whether the caller may remove or rename an entry of `directory`.
Status check_unlink(const Names::Caller& caller, const Names::Entry& directory, const Names::Entry& entry,
                    BytesView path);
/// Errors: too_large.
Status check_content(const Names::Content& content, BytesView path, uint64_t block_bytes = 0);

}  // namespace names

/// All that is stored of an entry. The entry comes first, so that listings decode no more.
struct Names::Record {
  Entry entry;
  Attributes attributes;
  Content content;

  bool is_directory() const { return entry.kind == Kind::directory; }
  bool is_flat() const;
  /// Errors: unsupported where it is a flat bucket or holds one, so that it cannot be `changed`.
  Status check_no_flat(BytesView path, std::string_view changed) const;
  static Record make(const Caller& caller, Kind kind, uint64_t id, uint16_t mode, const Entry& directory);
  Bytes encode() const;
  /// Into a record that is new.
  Status decode(BytesView key, BytesView bytes);
  /// The content is another one: what described the old one goes.
  void note_new_content(const Caller& caller);
  /// An entry came or went: a directory, or something else.
  void count(int64_t by, bool directory, const Caller& caller);
};

struct Names::Place {
  Bytes key;  // of the record
  Record record;
  Bytes link{};  // the key by which it was found, where that is of a further name

  const Bytes& named() const { return link.empty() ? key : link; }
  BytesView name() const { return BytesView(named()).substr(names::name_begin); }
  OrderedMap::Change put() const { return {key, record.encode()}; }
  /// Puts it under another key than before, if it had one.
  void move(Changes& changes, Bytes to);
  void add_link(Changes& changes, const Bytes& at) const;
};

/// A quota that an entry counts for: that of a directory above it, and the names that lead from there to the entry.
struct Names::Above {
  uint64_t directory = 0;
  std::vector<Bytes> names;
};

/// A path as far as it exists.
struct Names::Walk {
  std::vector<Place> found;  // from the root on
  std::vector<Bytes> missing;

  Place& last() { return found.back(); }
  /// The directory that holds the last name of the path. Only where no other is missing, and not of the root.
  Place& directory() { return missing.empty() ? found[found.size() - 2] : found.back(); }
  bool passes(uint64_t id) const {
    return std::ranges::any_of(found, [&](const Place& place) { return place.record.entry.id == id; });
  }
  bool wants_coding() const;
  bool is_root() const { return missing.empty() && found.back().record.entry.id == names::root_id; }
  bool is_services() const { return missing.empty() && found.back().name() == names::services_name; }
  bool is_nowhere() const { return missing.empty() && found.size() == 1; }
  /// The last name of the path counts for them.
  std::vector<Above> quotas() const;
};

}  // namespace asterism
