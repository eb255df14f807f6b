#include "services/keys/store/keyspace.h"

#include <algorithm>

#include "engine/base/work.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

/// A tree that has made no more pages is deleted at once, and others by tidy().
constexpr uint64_t pages_dropped_at_once = 16;
constexpr size_t tidied_records_max = 1000, tidied_bytes_max = 8 << 20, counted_records_max = 10'000;
/// A sweep ends when it has met so many more living keys than expired ones.
constexpr size_t swept_living_slack = 16;
/// Expired keys are invisible at once. Their removal waits for others, so that they share an entry of the log.
constexpr uint64_t expiry_delay_ms = 100;
/// For removing the expired fields of a hash: when a command opens it, and in one tidy().
constexpr uint64_t opened_fields_work = 1000, tidied_fields_work = work_max / 200;

/// The first records of a range, as many as one tidy() takes.
Result<std::vector<Tree::Item>> first_records(Draft& draft, BytesView from, BytesView to) {
  std::vector<Tree::Item> records;
  size_t bytes = 0;
  TRY_STATUS(draft.scan(from, to, [&](BytesView key, BytesView value) {
    records.push_back({Bytes(key), Bytes(value)});
    bytes += key.size() + value.size();
    return records.size() < tidied_records_max && bytes < tidied_bytes_max;
  }));
  return records;
}

Bytes encode_range(BytesView from, BytesView to) {
  Bytes range;
  ByteWriter(range).sized(from);
  return range.append(to);
}

Status check_right(uint32_t bits, uint32_t database, std::string_view verb) {
  if ((bits >> database & 1) != 0) return {};
  const std::string what = database == channels_database ? "channels" : fmt::format("database {}", database);
  return fail(ErrorCode::invalid_argument, "NOPERM this user has no permissions to {} {}", verb, what);
}

}  // namespace

std::unexpected<Error> wrong_type() {
  return fail(ErrorCode::invalid_argument, "WRONGTYPE Operation against a key holding the wrong kind of value");
}

Bytes Keyspace::subject_of(uint32_t database, BytesView name) {
  return Bytes(1, static_cast<char>(database)).append(name);
}

Status Keyspace::check_readable(uint32_t database) const { return check_right(rights_.readable, database, "read"); }
Status Keyspace::check_writable(uint32_t database) const { return check_right(rights_.writable, database, "write to"); }

Result<Key> Keyspace::load(uint32_t database, BytesView name, BytesView record) {
  Key key(*this, database, name);
  TRY_STATUS(key.load(record));
  return key;
}

Result<Key> Keyspace::open(uint32_t database, BytesView name) {
  if (name.size() > key_bytes_max)
    return fail(ErrorCode::too_large, "a key has at most {} bytes; nothing was changed", key_bytes_max);
  // Moving a Key costs as much as finding its record, so both open() return the one object that is constructed here.
  Result<Key> key(std::in_place, *this, database, name);
  if (Status fetched = fetch(*key); !fetched) key = fail(std::move(fetched).error());
  return key;
}

Status Keyspace::fetch(Key& key) {
  const Head::Database& stored = head.databases[key.database_];
  spend_work(2);  // the budget is not charged in an empty database
  const bool is_counted = is_read && key.database_ < databases;
  counts.misses += is_counted;
  if (stored.keys == 0) return {};
  TRY(const std::optional<Bytes> record, draft.get(key.record_key(stored.space)));
  if (!record) return {};
  TRY_STATUS(key.load(*record));
  if (has_passed(key.expiry_ms)) return remove_as_expired(key);
  if (has_passed(key.stored_.first_field_ms)) [[unlikely]] {
    if (has_passed(key.stored_.last_field_ms)) TRY_STATUS(key.reset(Type::hash));
    TRY_STATUS(remove_expired_fields(key, opened_fields_work));
    if (!key.exists()) return {};
  }
  counts.misses -= is_counted;
  counts.hits += is_counted;
  if (uses != nullptr) note_use(key);
  return {};
}

void Keyspace::note_use(const Key& key) {
  if (is_use && key.database_ < databases)
    uses->note(key.database_, key.name_, now_ms, head.settings.evicts_by_frequency());
}

Status Keyspace::remove_as_expired(Key& key) {
  counts.expired += key.database_ < databases;
  return remove_for(key, {'x', "expired"});
}

Status Keyspace::remove_for(Key& key, KeyChange::Event reason) {
  const size_t before = changes.size();
  TRY_STATUS(key.remove());
  if (changes.size() > before) changes.back().events.push_back(reason);
  return {};
}

Status Keyspace::save_for(Key& key, const std::vector<KeyChange::Event>& events) {
  const size_t before = changes.size();
  TRY_STATUS(key.save());
  if (changes.size() == before) return {};
  changes.back().events = events;
  if (!key.exists()) changes.back().events.push_back({'g', "del"});
  return {};
}

Status Keyspace::remove_expired_fields(Key& hash, uint64_t work) {
  if (!has_passed(hash.stored_.first_field_ms)) return {};
  TRY_STATUS(hash.remove_expired_fields(work));
  return save_for(hash, {{'h', "hexpired"}});
}

Status Keyspace::note_change(const Key& key) {
  if (key.database_ >= databases) return {};
  changes.push_back({.database = key.database_,
                     .name = key.name_,
                     .type = key.type != Type::none ? key.type : key.stored_.type,
                     .existed = key.exists(),
                     .exists = key.type != Type::none,
                     .expires = key.expiry_ms != 0});
  return draft.budget.hold(key.name_.size());
}

Result<Key> Keyspace::open(uint32_t database, BytesView name, Type type) {
  Result<Key> key = open(database, name);
  if (key && key->exists() && key->type != type) key = wrong_type();
  if (key) key->type = type;
  return key;
}

Status Keyspace::index_expiry(const Key& key, uint64_t expiry_ms) {
  Head::Database& stored = head.databases[key.database_];
  if (key.stored_.expiry_ms != 0) {
    --stored.expiring;
    TRY_STATUS(draft.put(layout::expiry(key.stored_.expiry_ms, stored.space, key.name_), std::nullopt));
  }
  if (expiry_ms == 0) return {};
  ++stored.expiring;
  if (head.first_expiry_ms == 0 || expiry_ms < head.first_expiry_ms) head.first_expiry_ms = expiry_ms;
  return draft.put(layout::expiry(expiry_ms, stored.space, key.name_), Bytes());
}

Status Keyspace::index_field_expiry(const Key& key, uint64_t expiry_ms) {
  const uint64_t space = head.databases[key.database_].space;
  if (key.stored_.first_field_ms != 0)
    TRY_STATUS(draft.put(layout::field_expiry(key.stored_.first_field_ms, space, key.name_), std::nullopt));
  if (expiry_ms == 0) return {};
  if (head.first_expiry_ms == 0 || expiry_ms < head.first_expiry_ms) head.first_expiry_ms = expiry_ms;
  return draft.put(layout::field_expiry(expiry_ms, space, key.name_), Bytes());
}

/// Writes the key, or deletes it if its type is `none`.
Status Keyspace::store(Key& key) {
  Head::Database& stored = head.databases[key.database_];
  if (stored.space == 0) stored.space = ++head.version;
  const uint64_t version = ++head.version;
  if (head.settings.notes_changes()) TRY_STATUS(note_change(key));
  if (key.expiry_ms != key.stored_.expiry_ms) TRY_STATUS(index_expiry(key, key.expiry_ms));
  Key::Stored after{.type = key.type, .version = version, .expiry_ms = key.expiry_ms};
  if (key.expiring_fields > 0) TRY_STATUS(key.find_field_expiries(after));
  if (after.first_field_ms != key.stored_.first_field_ms) TRY_STATUS(index_field_expiry(key, after.first_field_ms));

  const bool gets_members = key.type != key.stored_.type && (key.type == Type::list || key.type == Type::zset);
  if (gets_members || key.type == Type::stream || key.stored_.type == Type::stream)
    subjects.push_back(subject_of(key.database_, key.name_));

  if (key.type == Type::none) {
    --stored.keys;
    key.stored_ = {};
    Bytes deleted;
    ByteWriter(deleted).varint(version);
    TRY_STATUS(draft.put(layout::deletion(stored.space, key.name_), std::move(deleted)));
    return draft.put(key.record_key(stored.space), std::nullopt);
  }
  if (!key.exists()) {
    ++stored.keys;
    stored.created = version;
    if (uses != nullptr) note_use(key);
  }
  key.stored_ = after;
  TRY(Bytes record, key.encode());
  return draft.put(key.record_key(stored.space), std::move(record));
}

Status Keyspace::add_garbage(BytesView prefix) {
  return draft.put(layout::garbage(head.garbage_end++), encode_range(prefix, after_prefix(prefix)));
}

Status Keyspace::drop_pages(const Tree& tree) {
  if (tree.pages_made() > pages_dropped_at_once) return add_garbage(layout::pages(tree.number()));
  for (uint64_t page = 1; page <= tree.pages_made(); ++page)
    TRY_STATUS(draft.put(layout::page(tree.number(), page), std::nullopt));
  return {};
}

Key::Stored Keyspace::stored_in(BytesView record) {
  ByteReader in(record);
  return Key::Stored::read(in);
}

Status Keyspace::scan(uint32_t database, uint64_t order, const std::function<bool(const Listed&)>& visit) {
  const Head::Database& stored = head.databases[database];
  if (stored.keys == 0) return {};
  const bool has_slots = head.end_slot != 0 && database == 0;
  if (has_slots) order = std::max(order, layout::first_order_of(head.first_slot));
  const Bytes end = has_slots ? layout::records_from(stored.space, layout::first_order_of(head.end_slot))
                              : after_prefix(layout::records(stored.space));
  if (has_slots && order >= layout::first_order_of(head.end_slot)) return {};
  return draft.scan(layout::records_from(stored.space, order), end, [&](BytesView key, BytesView record) {
    const Key::Stored found = stored_in(record);
    return visit({.name = layout::rest_in(key, 2),
                  .order = layout::number_in(key, 1),
                  .type = found.type,
                  .has_expired = has_passed(found.expiry_ms) || has_passed(found.last_field_ms),
                  .version = found.version,
                  .expiry_ms = found.expiry_ms});
  });
}

Status Keyspace::scan_expiring(const std::function<bool(uint32_t database, BytesView name)>& visit) {
  const Bytes from = layout::of(layout::expiry_kind, {head.first_expiry_ms});
  return draft.scan(from, after_prefix(layout::of(layout::expiry_kind)), [&](BytesView key, BytesView) {
    const auto owner = std::ranges::find(head.databases, layout::number_in(key, 1), &Head::Database::space);
    const auto database = static_cast<uint32_t>(owner - head.databases.begin());
    return database >= databases || visit(database, layout::rest_in(key, 2));
  });
}

Status Keyspace::flush(uint32_t database) {
  Head::Database& stored = head.databases[database];
  if (stored.keys == 0) return {};
  TRY_STATUS(add_garbage(layout::records(stored.space)));
  stored = {.space = ++head.version, .replaced = std::max(stored.replaced, stored.created)};
  has_replaced_database |= database < databases;
  subjects.emplace_back(any_subject);
  return {};
}

Status Keyspace::keep_slots(uint32_t first, uint32_t end) {
  ++head.version;
  head.first_slot = first;
  head.end_slot = end;
  const Head::Database& stored = head.databases[0];
  if (stored.keys == 0) return {};
  const auto start_of = [&](uint32_t slot) { return layout::records_from(stored.space, layout::first_order_of(slot)); };
  TRY_STATUS(
      draft.put(layout::garbage(head.garbage_end++), encode_range(layout::records(stored.space), start_of(first))));
  TRY_STATUS(draft.put(layout::garbage(head.garbage_end++), encode_range(start_of(end), start_of(resp::slots))));
  head.foreign_garbage_end = head.garbage_end;
  return {};
}

Status Keyspace::swap(uint32_t first, uint32_t second) {
  Head::Database &one = head.databases[first], &other = head.databases[second];
  if (first == second || one.keys + other.keys == 0) return {};
  std::swap(one, other);
  one.replaced = other.replaced = ++head.version;
  has_replaced_database = true;
  subjects.emplace_back(any_subject);
  return {};
}

Result<bool> Keyspace::may_have_existed(uint32_t database, BytesView name, uint64_t since) {
  const Head::Database& stored = head.databases[database];
  if (stored.replaced > since) return true;
  if (stored.created <= since) return false;
  TRY(const std::optional<Bytes> deleted, draft.get(layout::deletion(stored.space, name)));
  return deleted && ByteReader(*deleted).varint() > since;
}

Status Keyspace::configure(const Settings& settings) {
  ++head.version;
  const bool was_counted = std::exchange(head.settings, settings).bytes_max != 0;
  if (was_counted && settings.bytes_max != 0) return {};
  head.stored_bytes = 0;
  head.hand = {};
  head.uncounted_from = settings.bytes_max != 0 ? layout::counted_from : "";
  return count_some_bytes();
}

/// The draft must have no changes.
Status Keyspace::count_some_bytes() {
  if (head.uncounted_from.empty()) return {};
  size_t records = 0, bytes = 0;
  const Bytes from = std::exchange(head.uncounted_from, {});
  TRY_STATUS(draft.scan(from, layout::counted_to, [&](BytesView key, BytesView value) {
    if (++records > counted_records_max || bytes >= tidied_bytes_max)
      head.uncounted_from = key;
    else
      bytes += key.size() + value.size();
    return head.uncounted_from.empty();
  }));
  head.stored_bytes += bytes;
  return {};
}

Status Keyspace::count_changed_bytes() {
  const BytesView to = head.uncounted_from.empty() ? layout::counted_to : BytesView(head.uncounted_from);
  TRY(const int64_t growth, draft.growth(layout::counted_from, to));
  head.stored_bytes += static_cast<uint64_t>(growth);
  return {};
}

std::optional<uint64_t> Keyspace::next_tidying_ms(const Head& head) {
  if (head.has_garbage() || !head.uncounted_from.empty()) return 0;
  if (head.first_expiry_ms == 0) return std::nullopt;
  return std::max(head.first_expiry_ms + expiry_delay_ms, head.settings.expiry_held_until_ms);
}

Status Keyspace::tidy(bool sweeps) {
  ++head.version;
  TRY_STATUS(count_some_bytes());
  TRY(const size_t swept, sweeps ? sweep_expired() : 0);
  if (swept < tidied_records_max / 2) TRY_STATUS(remove_expired());
  return remove_garbage();
}

/// Removes the first expired key and its neighbours, as long as most of them have expired too. Says how many.
Result<size_t> Keyspace::sweep_expired() {
  if (!has_passed(head.first_expiry_ms)) return 0;
  Bytes first;
  const Bytes from = layout::of(layout::expiry_kind, {head.first_expiry_ms});
  TRY_STATUS(draft.scan(from, layout::of(layout::expiry_kind, {now_ms}), [&](BytesView key, BytesView) {
    first = key;
    return false;
  }));
  if (first.empty()) return 0;
  const uint64_t space = layout::number_in(first, 1);
  const auto owner = std::ranges::find(head.databases, space, &Head::Database::space);
  // No database has the space after a flush, or that of a field's expiry.
  if (owner == head.databases.end()) return 0;

  std::vector<Tree::Item> expired;
  size_t living = 0, bytes = 0;
  const auto visit = [&](BytesView key, BytesView record) {
    if (has_passed(stored_in(record).expiry_ms))
      expired.push_back({Bytes(key), Bytes(record)});
    else
      ++living;
    bytes += key.size() + record.size();
    return expired.size() < tidied_records_max && bytes < tidied_bytes_max &&
           living < expired.size() + swept_living_slack;
  };
  TRY_STATUS(draft.scan(layout::record(space, layout::rest_in(first, 2)), after_prefix(layout::records(space)), visit));
  const auto database = static_cast<uint32_t>(owner - head.databases.begin());
  for (const Tree::Item& record : expired) {
    TRY(Key key, load(database, layout::rest_in(record.key, 2), record.value));
    TRY_STATUS(remove_as_expired(key));
  }
  return expired.size();
}

Status Keyspace::remove_expired() {
  if (!has_passed(head.first_expiry_ms)) return {};
  const Bytes from = layout::of(layout::expiry_kind, {head.first_expiry_ms});
  TRY(auto due, first_records(draft, from, layout::of(layout::expiry_kind, {now_ms})));
  for (Tree::Item& entry : due) {
    if ((layout::number_in(entry.key, 1) & layout::space_of_fields) != 0) {
      TRY_STATUS(tidy_fields(std::move(entry.key)));
      continue;
    }
    const auto owner = std::ranges::find(head.databases, layout::number_in(entry.key, 1), &Head::Database::space);
    // No database has the space after a flush.
    if (owner != head.databases.end())
      TRY_STATUS(open(static_cast<uint32_t>(owner - head.databases.begin()), layout::rest_in(entry.key, 2)));
    TRY_STATUS(draft.put(std::move(entry.key), std::nullopt));
  }
  head.first_expiry_ms = 0;
  return draft.scan(from, after_prefix(layout::of(layout::expiry_kind)), [this](BytesView key, BytesView) {
    head.first_expiry_ms = layout::number_in(key, 0);
    return false;
  });
}

/// `due` is a layout::field_expiry(). Saving the hash moves it, and it stays if this tidy() has done enough.
Status Keyspace::tidy_fields(Bytes due) {
  if (draft.budget.work() > tidied_fields_work) return {};
  const uint64_t space = layout::number_in(due, 1) & ~layout::space_of_fields;
  const auto owner = std::ranges::find(head.databases, space, &Head::Database::space);
  // No database has the space after a flush.
  if (owner == head.databases.end()) return draft.put(std::move(due), std::nullopt);
  TRY(Key hash, open(static_cast<uint32_t>(owner - head.databases.begin()), layout::rest_in(due, 2)));
  return remove_expired_fields(hash, tidied_fields_work);
}

Status Keyspace::remove_garbage() {
  for (size_t removed = 0; removed < tidied_records_max && head.garbage_first != head.garbage_end; ++removed) {
    Bytes at = layout::garbage(head.garbage_first);
    TRY(const std::optional<Bytes> range, draft.get(at));
    if (!range) return fail(ErrorCode::corrupt, "the range {} of deleted keys is missing", head.garbage_first);
    ByteReader in(*range);
    const BytesView from = in.sized();
    TRY(const auto records, first_records(draft, from, in.rest()));
    if (records.empty()) {
      ++head.garbage_first;
      TRY_STATUS(draft.put(std::move(at), std::nullopt));
      continue;
    }
    for (const Tree::Item& record : records) {
      TRY_STATUS(draft.put(record.key, std::nullopt));
      if (record.key[0] != layout::records(0)[0]) continue;
      TRY(const Key key, load(0, {}, record.value));
      TRY_STATUS(drop_pages(key.members));
      const uint64_t space = layout::number_in(record.key, 0);
      const BytesView name = layout::rest_in(record.key, 2);
      // A key of a foreign slot has counted until now.
      if (Head::Database& sharded = head.databases[0]; sharded.space == space) {
        --sharded.keys;
        sharded.expiring -= key.expiry_ms != 0;
      }
      if (key.expiry_ms != 0) TRY_STATUS(draft.put(layout::expiry(key.expiry_ms, space, name), std::nullopt));
      if (key.expiring_fields > 0)
        TRY_STATUS(draft.put(layout::field_expiry(key.stored_.first_field_ms, space, name), std::nullopt));
    }
    TRY_STATUS(draft.put(std::move(at), encode_range(records.back().key, in.rest())));
    removed += records.size();
    // A few large values may be all that one step should read.
    if (draft.budget.work() > work_max / 100) break;
  }
  return {};
}

}  // namespace asterism::keys
