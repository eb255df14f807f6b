// Remains of removed names: entries of directories, pieces, files that are still open.
#include "engine/base/assert.h"
#include "services/files/names_records.h"

namespace asterism {

using namespace names;

/// Takes one name away. With the last one goes the entry; what it holds is left to sweep() and released().
Status Names::unlink(Changes& changes, Place removed) const {
  Entry& entry = removed.record.entry;
  changes.push_back({removed.named(), std::nullopt});
  if (removed.record.is_directory() || entry.links <= 1) {
    changes.push_back({key_of('i', entry.id), std::nullopt});
    if (entry.has_quota) changes.push_back({key_of('q', entry.id), std::nullopt});
    if (entry.children > 0) changes.push_back({key_of('d', entry.id), Bytes()});
    return release(changes, removed.record.content);
  }
  --entry.links;
  if (removed.link.empty()) {  // another name gets the record
    TRY(const auto others, places_of(entry.id));
    if (others.empty()) return malformed(removed.key);
    removed.key = removed.link = "e" + others.front();
    changes.push_back(located(entry.id, removed.key));
  }
  changes.push_back({link_key(entry.id, removed.link), std::nullopt});
  changes.push_back(removed.put());
  return {};
}

/// Names in removed directories wait for sweep(), and lead nowhere: a file that has only such ones beside this one
/// loses them now.
Status Names::drop_lost_names(Changes& changes, Place& file) const {
  TRY(std::vector<Bytes> others, other_names(file));
  uint64_t directory = nowhere_id;
  for (const Bytes& other : others) {
    const uint64_t next = load_big_endian<uint64_t>(other.data() + 1);
    if (std::exchange(directory, next) == next) continue;
    const auto names = trace(other, other.substr(1));
    if (names) return {};
    if (names.error().code != ErrorCode::not_found) return fail(names.error());
  }
  if (!file.link.empty()) {
    others.push_back(file.link);
    file.key = std::exchange(file.link, {});
  }
  for (const Bytes& other : others) {
    changes.push_back({other, std::nullopt});
    changes.push_back({link_key(file.record.entry.id, other), std::nullopt});
  }
  file.record.entry.links = 1;
  return {};
}

/// `keep`: a file that loses its last name stays, in no directory.
Status Names::unlink(Changes& changes, Place removed, bool keep, const Caller& caller) const {
  Entry& entry = removed.record.entry;
  entry.changed = caller.now;
  if (keep && entry.links > 1 && !removed.record.is_directory() && caller.format >= steps_format)
    TRY_STATUS(drop_lost_names(changes, removed));
  if (!keep || removed.record.is_directory() || entry.links > 1) return unlink(changes, std::move(removed));
  if (caller.format >= links_format) {
    entry.links = 0;
    entry.remover = caller.user;
  }
  removed.move(changes, key_of('e', nowhere_id, key_of('e', entry.id)));
  return {};
}

Result<bool> Names::sweep(size_t max) {
  ASSERT(max > 0);
  std::optional<uint64_t> directory;
  TRY_STATUS(map_.scan("d", "e", [&](BytesView key, BytesView) {
    directory = load_big_endian<uint64_t>(key.data() + 1);
    return false;
  }));
  if (!directory) return false;

  Changes changes;
  Status status;
  size_t swept = 0;
  std::vector<Bytes> related;
  const auto sweep_one = [&](BytesView key, BytesView value) {
    if (swept == max) return false;
    ++swept;
    auto found = load(Bytes(key), value);
    if (!found)
      status = fail(std::move(found.error()));
    else if (!found->record.is_directory() && (found->record.entry.links > 1 || found->record.content.has_pieces()))
      related.emplace_back(key);
    else
      status = unlink(changes, std::move(*found));
    return status.has_value();
  };
  TRY_STATUS(map_.scan(key_of('e', *directory), key_of('e', *directory + 1), sweep_one));
  TRY_STATUS(std::move(status));
  // One after the other: they may be names of one file, or clones of it.
  for (const Bytes& key : related) {
    TRY(const auto value, map_.get(key));
    TRY(Place found, load(key, value.value_or(Bytes())));
    Changes one;
    TRY_STATUS(unlink(one, std::move(found)));
    TRY_STATUS(map_.apply(one));
  }
  if (swept < max) changes.push_back({key_of('d', *directory), std::nullopt});
  TRY_STATUS(map_.apply(changes));
  return true;
}

Result<std::optional<uint64_t>> Names::forsaken(WallTime before) const {
  std::optional<uint64_t> found;
  TRY_STATUS(map_.scan(key_of('e', nowhere_id, {"\0", 1}), key_of('e', root_id), [&](BytesView, BytesView value) {
    ByteReader in(value);
    const Entry entry = take_entry(in);
    if (entry.changed < before) found = entry.id;
    return !found;
  }));
  return found;
}

Result<std::vector<Names::Piece>> Names::released(size_t max) const {
  std::vector<Piece> pieces;
  TRY_STATUS(map_.scan("p", "q", [&](BytesView key, BytesView value) {
    if (pieces.size() == max) return false;
    pieces.push_back({load_big_endian<uint64_t>(key.data() + 1), ByteReader(value).varint()});
    return true;
  }));
  return pieces;
}

Result<bool> Names::is_released(uint64_t piece) const {
  TRY(const auto stored, map_.get(key_of('p', piece)));
  return stored.has_value();
}

Status Names::forget(std::span<const Piece> pieces) {
  Changes changes;
  for (const Piece& piece : pieces) changes.push_back({key_of('p', piece.id), std::nullopt});
  return map_.apply(changes);
}

}  // namespace asterism
