#include "services/databases/shards/routing/type_ids.h"

#include "engine/base/ascii.h"

namespace asterism::databases::shards {

static std::map<std::string_view, uint32_t> types_by_name(std::string_view list) {
  std::map<std::string_view, uint32_t> types;
  while (!list.empty()) {
    const std::string_view line = take_until(list, '\n');
    const size_t blank = std::min(line.size(), line.find(' '));
    types[line.substr(blank)] = static_cast<uint32_t>(parse_unsigned(line.substr(0, blank)).value_or(0));
  }
  return types;
}

TypeIds::TypeIds(std::string_view of_first, std::string_view of_shard) {
  const std::map<std::string_view, uint32_t> first = types_by_name(of_first);
  for (const auto& [name, id] : types_by_name(of_shard)) {
    const auto found = first.find(name);
    if (found == first.end() || found->second == id) continue;
    to_first_[id] = found->second;
    to_shard_[found->second] = id;
  }
}

std::vector<uint32_t> TypeIds::for_shard(std::vector<uint32_t> types) const {
  for (uint32_t& type : types)
    if (const auto found = to_shard_.find(type); found != to_shard_.end()) type = found->second;
  return types;
}

Bytes TypeIds::for_client(BytesView description) const {
  constexpr size_t bytes_before_type = 6, bytes_behind_type = 8;
  Bytes edited(description);
  ByteReader in(description);
  for (size_t left = in.u16_be(); left > 0 && !in.failed(); --left) {
    wire::read_text(in);
    in.raw(bytes_before_type);
    const size_t at = description.size() - in.rest().size();
    const auto found = to_first_.find(in.u32_be());
    if (found != to_first_.end() && !in.failed()) store_big_endian(&edited[at], found->second);
    in.raw(bytes_behind_type);
  }
  return edited;
}

}  // namespace asterism::databases::shards
