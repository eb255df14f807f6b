#include "messaging/stored_groups.h"

#include "base/bytes.h"

namespace asterism::messaging {

namespace {

constexpr uint8_t format_version = 1;
/// Of the node of a map, beside what it holds.
constexpr size_t entry_overhead_bytes = 100;

/// Without generation and offsets.
size_t bytes_of_group(const std::string& id) { return sizeof(StoredGroups::Group) + entry_overhead_bytes + id.size(); }

}  // namespace

size_t GroupOffset::bytes() const { return sizeof *this + entry_overhead_bytes + metadata.size(); }

size_t GroupChange::bytes() const {
  size_t bytes = bytes_of_group(group);
  for (const Generation& each : generation) bytes += each.bytes();
  for (const GroupOffset& offset : offsets) bytes += offset.bytes();
  return bytes;
}

Bytes GroupChange::encode() {
  Bytes bytes(1, static_cast<char>(format_version));
  kafka::Encoder(bytes, 0, true, kafka::any_length)(*this);
  return bytes;
}

Status StoredGroups::apply(BytesView bytes) {
  if (!bytes.starts_with(static_cast<char>(format_version)))
    return fail(ErrorCode::corrupt, "a change of a consumer group is of another version");
  kafka::Decoder in(bytes.substr(1), 0, true, kafka::any_length);
  GroupChange change;
  in(change);
  if (!in.complete()) return fail(ErrorCode::corrupt, "a malformed change of a consumer group");
  apply(std::move(change));
  return {};
}

void StoredGroups::apply(GroupChange change) {
  const auto [entry, made] = groups_.try_emplace(change.group);
  Group& group = entry->second;
  if (made) bytes_ += bytes_of_group(change.group) + group.generation.bytes();
  // What was to end it did not know of this.
  if (change.ends && group.changed_ms > change.at_ms) return;
  group.changed_ms = std::max(group.changed_ms, change.at_ms);
  for (Generation& generation : change.generation) {
    bytes_ += generation.bytes();
    bytes_ -= std::exchange(group.generation, std::move(generation)).bytes();
  }
  for (GroupOffset& offset : change.offsets) {
    const Place place{offset.topic, offset.partition};
    if (auto old = group.offsets.find(place); old != group.offsets.end()) {
      bytes_ -= old->second.bytes();
      group.offsets.erase(old);
    }
    if (offset.offset < 0 && !offset.negative) continue;
    bytes_ += offset.bytes();
    group.offsets.emplace(place, std::move(offset));
  }
  if (!change.ends && !(group.offsets.empty() && group.generation.members.empty())) return;
  bytes_ -= bytes_of_group(change.group) + group.generation.bytes();
  for (const auto& [place, offset] : group.offsets) bytes_ -= offset.bytes();
  groups_.erase(entry);
}

const StoredGroups::Group* StoredGroups::find(std::string_view id) const {
  auto it = groups_.find(id);
  return it == groups_.end() ? nullptr : &it->second;
}

/// A version, and of each group the one change that makes it.
Bytes StoredGroups::snapshot() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(format_version);
  for (const auto& [id, group] : groups_) {
    GroupChange change{id, group.changed_ms, false, {group.generation}, {}};
    for (const auto& [place, offset] : group.offsets) change.offsets.push_back(offset);
    out.sized(change.encode());
  }
  return bytes;
}

Status StoredGroups::restore(BytesView snapshot) {
  groups_.clear();
  bytes_ = 0;
  ByteReader in(snapshot);
  if (in.u8() != format_version) return fail(ErrorCode::corrupt, "a snapshot of consumer groups is of another version");
  while (!in.at_end()) {
    const BytesView change = in.sized();
    if (in.failed()) return fail(ErrorCode::corrupt, "a malformed snapshot of consumer groups");
    TRY_STATUS(apply(change));
  }
  return {};
}

}  // namespace asterism::messaging
