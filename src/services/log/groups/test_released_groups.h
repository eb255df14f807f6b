// Consumer groups as release d1cdf82 kept them, in memory: the model for tests.
#pragma once

#include <map>

#include "engine/base/assert.h"
#include "engine/ports/random.h"
#include "services/log/groups/stored_groups.h"

namespace asterism::log {

struct ReleasedGroups {
  struct Group {
    Generation generation;
    std::map<StoredGroups::Place, GroupOffset> offsets;
    int64_t changed_ms = 0;
  };
  std::map<std::string, Group> groups;

  void apply(BytesView bytes) {
    GroupChange change;
    kafka::Decoder in(bytes.substr(1), 0, true, kafka::any_length);
    in(change);
    ASSERT(bytes.starts_with('\1') && in.complete());
    Group& group = groups[change.group];
    if (change.ends && group.changed_ms > change.at_ms) return;
    group.changed_ms = std::max(group.changed_ms, change.at_ms);
    for (const Generation& generation : change.generation) group.generation = generation;
    for (const GroupOffset& offset : change.offsets) {
      group.offsets.erase({offset.topic, offset.partition});
      if (offset.offset >= 0 || offset.negative) group.offsets[{offset.topic, offset.partition}] = offset;
    }
    if (change.ends || (group.offsets.empty() && group.generation.members.empty())) groups.erase(change.group);
  }

  Bytes snapshot() const {
    Bytes bytes = "\1";
    for (const auto& [id, group] : groups) {
      GroupChange change{id, group.changed_ms, false, {group.generation}, {}};
      for (const auto& [place, offset] : group.offsets) change.offsets.push_back(offset);
      ByteWriter(bytes).sized(change.encode());
    }
    return bytes;
  }

  void restore(BytesView snapshot) {
    groups.clear();
    ASSERT(snapshot.starts_with('\1'));
    for (ByteReader in(snapshot.substr(1)); !in.at_end();) apply(in.sized());
  }
};

/// What ReleasedGroups::snapshot() gives for the same groups.
inline Bytes blob_of(const StoredGroups& stored) {
  Bytes blob = "\1";
  const std::vector<StoredGroups::Group> all = stored.groups({}, SIZE_MAX).value();
  for (const StoredGroups::Group& group : all) {
    GroupChange change{
        group.id, group.changed_ms, false, {stored.generation(group.id).value()}, stored.offsets(group.id).value()};
    ByteWriter(blob).sized(change.encode());
  }
  return blob;
}

/// Written by release d1cdf82: group "busy" with a static member and one offset, and group "idle" with two offsets.
inline Bytes released_snapshot() {
  constexpr std::string_view hex =
      "01880101056275737900000000000003e800020000000309636f6e73756d65720672616e6765026d02026d0773746174696307636c69"
      "656e74062f686f7374000027100000ea60020672616e676507746f70696373000b706172746974696f6e730000020000000000000001"
      "000000000000000200000000000000000000000a000000010574657874000062010569646c6500000000000007d00002000000000101"
      "0101000300000000000000010000000000000002000000000000000000000014ffffffff010000000000000000010000000000000002"
      "00000001fffffffffffffffeffffffff010100010100";
  Bytes bytes;
  const bool is_hex = from_hex(hex, bytes);
  ASSERT(is_hex);
  return bytes;
}

/// Of a few groups and topics, whose keys are prefixes of one another or lie at the ends of their ranges.
inline Bytes random_group_change(Random& random) {
  const std::string ids[] = {"a", "ab", "b", std::string("a\0", 2), "\xff", std::string(255, '\xff'), "g", "m"};
  const kafka::Uuid topics[] = {{0, 0}, {0, 1}, {1, 0}, {UINT64_MAX, UINT64_MAX}};
  GroupChange change;
  change.group = ids[random.below(std::size(ids))];
  change.at_ms = static_cast<int64_t>(random.below(100));
  change.ends = random.below(10) == 0;
  if (random.below(4) == 0) {
    Generation& generation = change.generation.emplace_back();
    generation.number = static_cast<int32_t>(random.below(1000));
    generation.protocol_type = std::string(random.below(10), 't');
    generation.members.resize(random.below(3));
    for (Generation::Member& member : generation.members) member.id = std::to_string(random.next());
  }
  for (uint64_t count = random.below(6); count > 0; --count) {
    GroupOffset& offset = change.offsets.emplace_back();
    offset.topic = topics[random.below(std::size(topics))];
    offset.partition = random.below(2) == 0 ? 0 : 256;
    offset.offset = random.below(2) == 0 ? -1 : static_cast<int64_t>(random.below(1000));
    offset.negative = offset.offset < 0 && random.below(5) == 0;
    offset.metadata = std::string(random.below(40), 'x');
  }
  return change.encode();
}

}  // namespace asterism::log
