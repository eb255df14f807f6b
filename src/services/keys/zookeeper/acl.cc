#include "services/keys/zookeeper/acl.h"

#include <algorithm>
#include <deque>

#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "engine/base/parse_as.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

namespace {

std::optional<uint32_t> decimal_up_to(BytesView digits, uint32_t most) {
  const auto number = parse_as<uint32_t>(digits);
  if (!number || *number > most) return std::nullopt;
  return number;
}

std::optional<uint32_t> parse_ipv4(BytesView text) {
  if (std::ranges::count(text, '.') != 3) return std::nullopt;
  uint32_t address = 0;
  for (int part = 0; part < 4; ++part) {
    const size_t dot = text.find('.');
    const std::optional<uint32_t> byte = decimal_up_to(text.substr(0, dot), 255);
    if (!byte) return std::nullopt;
    address = address << 8 | *byte;
    if (dot != BytesView::npos) text.remove_prefix(dot + 1);
  }
  return address;
}

struct Subnet {
  uint32_t address = 0, mask = 0;
};

/// "10.0.0.1" or "10.0.0.0/8".
std::optional<Subnet> parse_subnet(BytesView text) {
  const size_t slash = text.find('/');
  const std::optional<uint32_t> address = parse_ipv4(text.substr(0, slash));
  const std::optional<uint32_t> bits = slash == BytesView::npos ? 32 : decimal_up_to(text.substr(slash + 1), 32);
  if (!address || !bits) return std::nullopt;
  return Subnet{.address = *address, .mask = *bits == 0 ? 0 : UINT32_MAX << (32 - *bits)};
}

bool is_valid_entry(const AclEntry& entry) {
  if (entry.scheme == "world") return entry.id == "anyone";
  if (entry.scheme == "digest") return std::ranges::count(entry.id, ':') == 1 && !entry.id.ends_with(':');
  if (entry.scheme == "ip") return parse_subnet(entry.id).has_value();
  return entry.scheme == "sasl" && !entry.id.empty();
}

bool names_identity(const AclEntry& entry, const proto::Identity& identity) {
  // The cluster has checked the role's password, so the entry's hash of it is not needed.
  if (entry.scheme == "digest" && identity.scheme() == "sasl") return user_of(entry.id) == identity.id();
  if (entry.scheme != identity.scheme()) return false;
  if (entry.scheme != "ip") return entry.id == identity.id();
  const std::optional<Subnet> subnet = parse_subnet(entry.id);
  const std::optional<uint32_t> address = parse_ipv4(identity.id());
  return subnet && address && ((*address ^ subnet->address) & subnet->mask) == 0;
}

/// The entries that `entry` stands for. Empty if it is invalid.
std::vector<AclEntry> expand_entry(const AclEntry& entry, const Identities& caller) {
  if (is_valid_entry(entry)) return {entry};
  if (entry.scheme != "auth") return {};
  std::vector<AclEntry> entries;
  for (const proto::Identity& identity : caller)
    if (identity.scheme() == "digest" || identity.scheme() == "sasl")
      entries.push_back({.permissions = entry.permissions, .scheme = identity.scheme(), .id = identity.id()});
  return entries;
}

}  // namespace

void add_identity(Identities& identities, BytesView scheme, BytesView id) {
  for (const proto::Identity& each : identities)
    if (each.scheme() == scheme && each.id() == id) return;
  proto::Identity& added = *identities.Add();
  added.set_scheme(Bytes(scheme));
  added.set_id(Bytes(id));
}

Bytes digest_id(BytesView credential) { return Bytes(user_of(credential)) + ':' + to_base64(sha1(credential)); }

std::optional<Bytes> stored_acl(const std::vector<AclEntry>& wanted, const Identities& caller) {
  if (wanted.empty()) return std::nullopt;
  std::vector<AclEntry> entries;
  size_t bytes = sizeof(int32_t);
  for (const AclEntry& each : wanted) {
    const std::vector<AclEntry> expanded = expand_entry(each, caller);
    if (expanded.empty()) return std::nullopt;
    for (const AclEntry& entry : expanded) {
      if (std::ranges::find(entries, entry) != entries.end()) continue;
      bytes += 3 * sizeof(int32_t) + entry.scheme.size() + entry.id.size();
      if (bytes > acl_bytes_max) return std::nullopt;
      entries.push_back(entry);
    }
  }
  if (entries.size() == 1 && entries.front() == open_to_all) return Bytes();
  return to_jute(entries);
}

std::vector<AclEntry> entries_of(BytesView stored) {
  if (stored.empty()) return {open_to_all};
  return JuteReader(stored).take<std::vector<AclEntry>>();
}

bool allows(BytesView stored, int32_t permissions, const Identities& caller) {
  if (stored.empty()) return true;
  for (const proto::Identity& identity : caller)
    if (identity.scheme() == "super") return true;
  for (const AclEntry& entry : entries_of(stored)) {
    if ((entry.permissions & permissions) == 0) continue;
    if (entry.scheme == "world") return true;
    for (const proto::Identity& identity : caller)
      if (names_identity(entry, identity)) return true;
  }
  return false;
}

Bytes shown_acl(BytesView stored, const Identities& caller) {
  std::vector<AclEntry> entries = entries_of(stored);
  if (allows(stored, may::administer, caller)) return to_jute(entries);
  std::deque<Bytes> masked_ids;
  for (AclEntry& entry : entries)
    if (entry.scheme == "digest") entry.id = masked_ids.emplace_back(Bytes(user_of(entry.id)) + ":x");
  return to_jute(entries);
}

}  // namespace asterism::keys::zookeeper
