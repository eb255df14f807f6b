// Each grant is a byte of flags and its sized name.
#include "services/keys/commands/grants.h"

#include <algorithm>

namespace asterism::keys {

static NameGrant take_grant(ByteReader& in) {
  const uint8_t bits = in.u8();
  return {.is_channel = (bits & 1) != 0,
          .is_prefix = (bits & 2) != 0,
          .reads = (bits & 4) != 0,
          .writes = (bits & 8) != 0,
          .name = in.sized()};
}

/// The rights of all grants that cover the name.
static NameGrant rights_on(BytesView grants, bool is_channel, BytesView name) {
  NameGrant sum;
  for (ByteReader in(grants); !in.at_end() && !in.failed();) {
    const NameGrant each = take_grant(in);
    if (each.is_channel != is_channel || !(each.is_prefix ? name.starts_with(each.name) : name == each.name)) continue;
    sum.reads |= each.reads;
    sum.writes |= each.writes;
  }
  return sum;
}

void NameGrant::append_to(Bytes& grants) const {
  ByteWriter(grants).u8(static_cast<uint8_t>(is_channel | is_prefix << 1 | reads << 2 | writes << 3));
  ByteWriter(grants).sized(name);
}

std::vector<NameGrant> NameGrant::all_in(BytesView grants) {
  std::vector<NameGrant> all;
  for (ByteReader in(grants); !in.at_end() && !in.failed();) all.push_back(take_grant(in));
  return all;
}

bool grants_key(BytesView grants, BytesView name, bool writes) {
  const NameGrant rights = rights_on(grants, false, name);
  return rights.reads && (rights.writes || !writes);
}

bool grants_publishing(BytesView grants, BytesView channel) { return rights_on(grants, true, channel).writes; }

bool grants_some_key(BytesView grants) {
  return std::ranges::any_of(NameGrant::all_in(grants), [](const NameGrant& each) { return !each.is_channel; });
}

}  // namespace asterism::keys
