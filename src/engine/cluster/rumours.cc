#include "engine/cluster/rumours.h"

namespace asterism {

bool Rumours::take(const Rumour& rumour) {
  const auto [known, is_first] = by_node_.try_emplace(rumour.node);
  if (!is_first && !rumour.outranks(known->second.rumour)) return false;
  by_number_.erase(known->second.number);
  known->second = {.rumour = rumour, .number = ++latest_};
  by_number_.emplace_hint(by_number_.end(), latest_, &known->second.rumour);
  return true;
}

const Rumour* Rumours::find(NodeId node) const {
  const auto known = by_node_.find(node);
  return known == by_node_.end() ? nullptr : &known->second.rumour;
}

void Rumours::forget(NodeId node) {
  if (const auto known = by_node_.extract(node)) by_number_.erase(known.mapped().number);
}

// A rumour: varint node and version, u8 1 if down, varint level, u8 condition.

void Rumours::write_since(uint64_t number, ByteWriter& out) const {
  for (auto change = by_number_.upper_bound(number); change != by_number_.end(); ++change) {
    const Rumour& rumour = *change->second;
    out.varint(rumour.node.value);
    out.varint(rumour.version);
    out.u8(rumour.down ? 1 : 0);
    out.varint(rumour.level);
    out.u8(rumour.condition);
  }
}

Result<std::vector<Rumour>> Rumours::read(ByteReader& in) {
  std::vector<Rumour> rumours;
  while (!in.at_end() && !in.failed())
    rumours.push_back({.node = NodeId{static_cast<uint32_t>(in.varint())},
                       .version = in.varint(),
                       .down = in.u8() != 0,
                       .level = static_cast<FeatureLevel>(in.varint()),
                       .condition = in.u8()});
  if (in.failed()) return fail(ErrorCode::corrupt, "malformed rumours");
  return rumours;
}

/// SplitMix64's mixer, which gives distinct nodes distinct places.
static uint64_t place_on_ring(size_t ring, NodeId node) {
  uint64_t z = (uint64_t{ring} << 32 | node.value) * 0x9e3779b97f4a7c15;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

uint64_t ring_distance(size_t ring, NodeId from, NodeId to) {
  return place_on_ring(ring, to) - place_on_ring(ring, from);
}

}  // namespace asterism
