// Keys of the map; values are in Kafka's flexible encoding:
//
//   'a', varint length of id, id, member's id       an AssignedMember
//   'g', id                                         a Group
//   'm', id                                         the members of its generation, if it has any; an empty list
//                                                   if it has members under 'a'
//   'o', varint length of id, id, topic, partition  a GroupOffset; the topic is 16 bytes, the partition u32, big-endian
//   's'                                             the Sizes of all groups, if there are any
//   't', varint length of id, id, producer          what a transaction has Held; the producer is u64, big-endian
#include "services/log/groups/stored_groups.h"

#include "engine/base/assert.h"
#include "engine/base/bytes.h"

namespace asterism::log {

namespace {

constexpr uint8_t format_version = 1;
/// Stored sizes are sums of these, so they must not change.
constexpr size_t group_overhead_bytes = 280, offset_overhead_bytes = 180, member_overhead_bytes = 500;

constexpr BytesView assigned_begin = "a", assigned_end = "b";
constexpr BytesView groups_begin = "g", groups_end = "h";
constexpr BytesView members_begin = "m", members_end = "n";
constexpr BytesView offsets_begin = "o";
constexpr BytesView sizes_key = "s";
constexpr BytesView held_begin = "t";

Bytes group_key(std::string_view id) { return Bytes(groups_begin).append(id); }

Bytes members_key(std::string_view id) { return Bytes(members_begin).append(id); }

Bytes assigned_key(std::string_view id, std::string_view member_id) {
  Bytes key(assigned_begin);
  ByteWriter(key).sized(id);
  return key.append(member_id);
}

/// The first key after all members of a group.
Bytes assigned_keys_end(std::string_view id) {
  return assigned_key(id, Bytes(ConsumerGroup::id_bytes_max + 1, '\xff'));
}

Bytes offset_key(std::string_view id, StoredGroups::Place place) {
  Bytes key(offsets_begin);
  ByteWriter out(key);
  out.sized(id);
  out.u64_be(place.first.high);
  out.u64_be(place.first.low);
  out.u32_be(static_cast<uint32_t>(place.second));
  return key;
}

/// The first key after all offsets of a group.
Bytes offsets_end(std::string_view id) { return offset_key(id, {{UINT64_MAX, UINT64_MAX}, -1}) + '\0'; }

Bytes held_key(std::string_view id, int64_t producer) {
  Bytes key(held_begin);
  ByteWriter out(key);
  out.sized(id);
  out.u64_be(static_cast<uint64_t>(producer));
  return key;
}

std::set<StoredGroups::Place> places_of(const std::vector<GroupOffset>& offsets) {
  std::set<StoredGroups::Place> places;
  for (const GroupOffset& offset : offsets) places.emplace(offset.topic, offset.partition);
  return places;
}

StoredGroups::Held without(StoredGroups::Held held, const std::set<StoredGroups::Place>& places) {
  std::erase_if(held.offsets, [&](const GroupOffset& each) { return places.contains({each.topic, each.partition}); });
  return held;
}

template <class Record>
Result<Record> decode_stored(BytesView bytes) {
  return kafka::decode_flexible<Record>(bytes, "a malformed record of a consumer group");
}

template <class Record>
Result<std::optional<Record>> read_stored(const OrderedMap& map, BytesView key) {
  TRY(const auto value, map.get(key));
  if (!value) return std::nullopt;
  TRY(Record record, decode_stored<Record>(*value));
  return record;
}

template <class Record>
Result<std::vector<Record>> scan_stored(const OrderedMap& map, BytesView from, BytesView to, size_t most) {
  ASSERT(most > 0);
  std::vector<Record> records;
  Status decoded;
  TRY_STATUS(map.scan(from, to, [&](BytesView, BytesView value) {
    auto record = decode_stored<Record>(value);
    if (!record) {
      decoded = fail(record.error());
      return false;
    }
    records.push_back(std::move(*record));
    return records.size() < most;
  }));
  TRY_STATUS(decoded);
  return records;
}

}  // namespace

size_t GroupOffset::bytes() const { return offset_overhead_bytes + metadata.size(); }

size_t GroupChange::bytes() const {
  size_t bytes = group_overhead_bytes + group.size();
  for (const Generation& each : generation) bytes += each.bytes();
  for (const AssignedChange& each : assigned) bytes += each.bytes();
  for (const GroupOffset& offset : offsets) bytes += offset.bytes();
  return bytes;
}

Bytes GroupChange::encode() { return static_cast<char>(format_version) + kafka::encode_flexible(*this); }

// Changes.

Status StoredGroups::apply(BytesView bytes) {
  if (!bytes.starts_with(static_cast<char>(format_version)))
    return fail(ErrorCode::corrupt, "a change of a consumer group is of another version");
  TRY(GroupChange change, decode_stored<GroupChange>(bytes.substr(1)));
  return apply(std::move(change));
}

Status StoredGroups::apply(GroupChange change) {
  TRY(const auto found, find(change.group));
  if (!change.replaced.empty()) {
    if (change.offsets.size() != 1) return fail(ErrorCode::corrupt, "a malformed change of a share group");
    const GroupOffset& offset = change.offsets.front();
    TRY(const bool is_current, may_replace(found, {offset.topic, offset.partition}, change.replaced.front()));
    if (!is_current) return {};
  }
  Group group = found.value_or(Group());
  const Sizes before = group.sizes;
  if (!found) {
    group.id = change.group;
    group.sizes.group_bytes = static_cast<int64_t>(group_overhead_bytes + group.id.size());
  }
  // The group was used after its end had been decided.
  if (change.ends && group.changed_ms > change.at_ms) return {};
  group.changed_ms = std::max(group.changed_ms, change.at_ms);
  for (Generation& generation : change.generation) TRY_STATUS(set_generation(group, std::move(generation)));
  for (AssignedChange& assigned : change.assigned) TRY_STATUS(set_assigned(group, std::move(assigned)));
  if (change.transaction.empty())
    TRY_STATUS(set_offsets(group, std::move(change.offsets)));
  else
    TRY_STATUS(apply_step(group, change.transaction.front(), std::move(change.offsets)));
  const bool is_empty = !group.has_members && group.sizes.offset_bytes == 0;
  if (change.ends || is_empty) {
    TRY_STATUS(remove(group));
    return resize(before, {});
  }
  TRY_STATUS(map_.write(group_key(group.id), kafka::encode_flexible(group)));
  return resize(before, group.sizes);
}

Status StoredGroups::set_generation(Group& group, Generation generation) {
  TRY_STATUS(remove_assigned(group));
  group.is_assigned = false;
  group.assigned_members = 0;
  group.sizes.group_bytes = static_cast<int64_t>(group_overhead_bytes + group.id.size() + generation.bytes());
  std::vector<Generation::Member> members = std::exchange(generation.members, {});
  group.generation = std::move(generation);
  group.has_members = !members.empty();
  if (members.empty()) return map_.write(members_key(group.id), std::nullopt);
  return map_.write(members_key(group.id), kafka::encode_flexible(members));
}

Status StoredGroups::set_assigned(Group& group, AssignedChange change) {
  if (!group.is_assigned) TRY_STATUS(set_generation(group, {0, consumer_protocol, {}, {}, {}}));
  group.is_assigned = true;
  group.generation.number = change.epoch;
  group.generation.protocol = std::move(change.assignor);
  for (const std::string& id : change.removed) TRY_STATUS(set_member(group, id, std::nullopt));
  for (AssignedMember& member : change.members)
    TRY_STATUS(set_member(group, member.profile.id, kafka::encode_flexible(member)));
  const bool had_members = std::exchange(group.has_members, group.assigned_members > 0);
  if (had_members == group.has_members) return {};
  if (had_members) return map_.write(members_key(group.id), std::nullopt);
  std::vector<Generation::Member> none;
  return map_.write(members_key(group.id), kafka::encode_flexible(none));
}

/// Without a record it removes the member.
Status StoredGroups::set_member(Group& group, std::string_view member_id, std::optional<Bytes> record) {
  Bytes key = assigned_key(group.id, member_id);
  TRY(const auto old, map_.get(key));
  if (old) {
    group.sizes.group_bytes -= static_cast<int64_t>(member_overhead_bytes + old->size());
    --group.assigned_members;
  }
  if (record) {
    group.sizes.group_bytes += static_cast<int64_t>(member_overhead_bytes + record->size());
    ++group.assigned_members;
  }
  return map_.write(std::move(key), std::move(record));
}

Status StoredGroups::remove_assigned(const Group& group) {
  if (group.assigned_members == 0) return {};
  std::vector<OrderedMap::Change> removals;
  TRY_STATUS(map_.scan(assigned_key(group.id, {}), assigned_keys_end(group.id), [&](BytesView key, BytesView) {
    removals.push_back({Bytes(key), std::nullopt});
    return true;
  }));
  return map_.apply(removals);
}

Status StoredGroups::set_offset(Group& group, GroupOffset offset) {
  Bytes key = offset_key(group.id, {offset.topic, offset.partition});
  TRY(const auto old, read_stored<GroupOffset>(map_, key));
  if (old) group.sizes.offset_bytes -= static_cast<int64_t>(old->bytes());
  const bool deletes = offset.offset < 0 && !offset.negative;
  if (deletes && !old) return {};  // a tombstone would only slow down scans
  if (!group.is_share()) watcher_(group.id, {offset.topic, offset.partition});
  if (deletes) return map_.write(std::move(key), std::nullopt);
  group.sizes.offset_bytes += static_cast<int64_t>(offset.bytes());
  return map_.write(std::move(key), kafka::encode_flexible(offset));
}

/// Outside a transaction. They are later than those that transactions hold, which must not replace them.
Status StoredGroups::set_offsets(Group& group, std::vector<GroupOffset> offsets) {
  if (group.transactions > 0 && !offsets.empty()) {
    const std::set<Place> places = places_of(offsets);
    TRY(const auto all, all_held(group));
    for (const Held& held : all) TRY_STATUS(replace_held(group, held, without(held, places)));
  }
  for (GroupOffset& offset : offsets) TRY_STATUS(set_offset(group, std::move(offset)));
  return {};
}

Status StoredGroups::apply_step(Group& group, const TransactionStep& step, std::vector<GroupOffset> offsets) {
  TRY(const auto found, read_stored<Held>(map_, held_key(group.id, step.producer)));
  const Held before = found.value_or(Held());
  if (step.number < before.number) return {};  // a repeated step of an earlier transaction
  Held after{.producer = step.producer, .number = step.number, .offsets = {}};
  const bool is_same = step.number == before.number;
  if (step.kind == TransactionStep::Kind::hold) {
    if (is_same) after.offsets = without(before, places_of(offsets)).offsets;
    std::ranges::move(offsets, std::back_inserter(after.offsets));
  } else if (step.kind == TransactionStep::Kind::commit && is_same) {
    for (const GroupOffset& offset : before.offsets) TRY_STATUS(set_offset(group, offset));
  }
  return replace_held(group, before, std::move(after));
}

/// Either may have no offsets: then it is not stored.
Status StoredGroups::replace_held(Group& group, const Held& before, Held after) {
  if (before.offsets.empty() && after.offsets.empty()) return {};
  for (const GroupOffset& offset : before.offsets) group.sizes.offset_bytes -= static_cast<int64_t>(offset.bytes());
  for (const GroupOffset& offset : after.offsets) group.sizes.offset_bytes += static_cast<int64_t>(offset.bytes());
  if (before.offsets.empty()) ++group.transactions;
  if (!after.offsets.empty()) return map_.write(held_key(group.id, after.producer), kafka::encode_flexible(after));
  --group.transactions;
  return map_.write(held_key(group.id, after.producer), std::nullopt);
}

Status StoredGroups::remove(const Group& group) {
  TRY_STATUS(remove_assigned(group));
  std::vector<OrderedMap::Change> removals{{group_key(group.id), std::nullopt}};
  if (group.has_members) removals.push_back({members_key(group.id), std::nullopt});
  const auto remove_key = [&](BytesView key, BytesView value) {
    if (const auto offset = decode_stored<GroupOffset>(value); offset && !group.is_share())
      watcher_(group.id, {offset->topic, offset->partition});
    removals.push_back({Bytes(key), std::nullopt});
    return true;
  };
  if (group.sizes.offset_bytes > 0) TRY_STATUS(map_.scan(offset_key(group.id, {}), offsets_end(group.id), remove_key));
  TRY(const auto all, all_held(group));
  for (const Held& held : all) removals.push_back({held_key(group.id, held.producer), std::nullopt});
  return map_.apply(removals);
}

/// Adds to the sizes of all groups what one of them has gained.
Status StoredGroups::resize(Sizes before, Sizes after) {
  // Most commits replace offsets by others of the same size.
  if (before.group_bytes == after.group_bytes && before.offset_bytes == after.offset_bytes) return {};
  TRY(Sizes all, sizes());
  all.group_bytes += after.group_bytes - before.group_bytes;
  all.offset_bytes += after.offset_bytes - before.offset_bytes;
  if (all.group_bytes == 0) return map_.write(Bytes(sizes_key), std::nullopt);
  return map_.write(Bytes(sizes_key), kafka::encode_flexible(all));
}

// Reads.

Result<std::optional<StoredGroups::Group>> StoredGroups::find(std::string_view id) const {
  return read_stored<Group>(map_, group_key(id));
}

Result<std::vector<StoredGroups::Group>> StoredGroups::groups(std::string_view from, size_t most) const {
  return scan_stored<Group>(map_, group_key(from), groups_end, most);
}

Result<std::vector<std::string>> StoredGroups::ids_with_members() const {
  std::vector<std::string> ids;
  TRY_STATUS(map_.scan(members_begin, members_end, [&](BytesView key, BytesView) {
    ids.emplace_back(key.substr(members_begin.size()));
    return true;
  }));
  return ids;
}

Result<Generation> StoredGroups::generation(std::string_view id) const {
  TRY(auto group, find(id));
  if (!group) return Generation();
  Generation generation = std::move(group->generation);
  if (!group->has_members) return generation;
  TRY(auto members, read_stored<std::vector<Generation::Member>>(map_, members_key(id)));
  if (!members) return fail(ErrorCode::corrupt, "the members of a consumer group are missing");
  generation.members = std::move(*members);
  return generation;
}

Result<std::vector<AssignedMember>> StoredGroups::assigned_members(std::string_view id) const {
  TRY(const auto group, find(id));
  if (!group || group->assigned_members == 0) return std::vector<AssignedMember>();
  return scan_stored<AssignedMember>(map_, assigned_key(id, {}), assigned_keys_end(id), SIZE_MAX);
}

Result<bool> StoredGroups::has_assigned_members() const {
  TRY(const auto first, scan_stored<AssignedMember>(map_, assigned_begin, assigned_end, 1));
  return !first.empty();
}

Result<std::optional<GroupOffset>> StoredGroups::offset(std::string_view id, Place place) const {
  return read_stored<GroupOffset>(map_, offset_key(id, place));
}

Result<bool> StoredGroups::may_replace(const std::optional<Group>& group, Place place, int64_t revision) const {
  if (!group || !group->is_share()) return false;
  TRY(const auto stored, offset(group->id, place));
  return (stored ? stored->revision : 0) == revision && (revision != 0 || group->has_members);
}

Result<std::vector<GroupOffset>> StoredGroups::offsets(std::string_view id, Place from, size_t most) const {
  return scan_stored<GroupOffset>(map_, offset_key(id, from), offsets_end(id), most);
}

Result<std::vector<StoredGroups::Held>> StoredGroups::all_held(const Group& group) const {
  if (group.transactions == 0) return std::vector<Held>();
  return scan_stored<Held>(map_, held_key(group.id, 0), held_key(group.id, -1),
                           static_cast<size_t>(group.transactions));
}

Result<std::set<StoredGroups::Place>> StoredGroups::held_places(const Group& group) const {
  TRY(const auto all, all_held(group));
  std::set<Place> places;
  for (const Held& held : all) places.merge(places_of(held.offsets));
  return places;
}

Result<StoredGroups::Sizes> StoredGroups::sizes() const {
  TRY(const auto all, read_stored<Sizes>(map_, sizes_key));
  return all.value_or(Sizes());
}

/// A blob is a version and, for each group, the one change that creates it, with its length in front.
Status StoredGroups::import_blob(BytesView blob) {
  ByteReader in(blob);
  if (in.u8() != format_version) return fail(ErrorCode::corrupt, "a snapshot of consumer groups is of another version");
  while (!in.at_end()) {
    const BytesView change = in.sized();
    if (in.failed()) return fail(ErrorCode::corrupt, "a malformed snapshot of consumer groups");
    TRY_STATUS(apply(change));
  }
  return {};
}

}  // namespace asterism::log
