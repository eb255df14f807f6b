#include "node/losses.h"

#include <algorithm>

namespace asterism {

// A command is one of these letters; losses follow the first, as in a snapshot: u8 kind, varint number, sized name.
constexpr char record_letter = 'r', accept_letter = 'a';

Bytes Losses::encode(const std::set<Loss>& losses) {
  Bytes bytes;
  ByteWriter out(bytes);
  for (const Loss& loss : losses) {
    out.u8(static_cast<uint8_t>(loss.kind));
    out.varint(loss.number);
    out.sized(loss.node);
  }
  return bytes;
}

Result<std::set<Losses::Loss>> Losses::decode(BytesView bytes) {
  std::set<Loss> losses;
  ByteReader in(bytes);
  while (!in.at_end() && !in.failed())
    losses.insert({static_cast<Kind>(in.u8()), in.varint(), std::string(in.sized())});
  if (in.failed()) return fail(ErrorCode::corrupt, "malformed content of section losses");
  return losses;
}

Bytes Losses::record_command(NodeId node, bool with_groups) const {
  const std::vector<NodeId> alone{node};
  std::set<Loss> losses;
  for (const auto& [name, words] : shards_.scope_names())
    if (std::ranges::any_of(cluster_.shards_of(name), [&](const Shard* shard) { return shard->replicas == alone; }))
      for (const uint32_t table : shards_.tables_of(name)) losses.insert({Kind::table, table, cluster_.name_of(node)});
  for (const auto& [id, group] : cluster_.groups().all())
    if (with_groups && group.replicas == alone) losses.insert({Kind::group, id.value, cluster_.name_of(node)});
  return losses.empty() ? Bytes() : record_letter + encode(losses);
}

Bytes Losses::diverged_command(NodeId node, const std::set<ShardId>& groups) const {
  std::set<Loss> losses;
  for (ShardId group : groups) losses.insert({Kind::diverged_group, group.value, cluster_.name_of(node)});
  return record_letter + encode(losses);
}

Bytes Losses::accept_command() { return {accept_letter}; }

Result<Bytes> Losses::apply(uint64_t, BytesView command) {
  if (command.starts_with(record_letter)) {
    TRY(auto more, decode(command.substr(1)));
    losses_.merge(more);
  } else if (command == accept_command()) {
    losses_.clear();
  } else {
    return fail(ErrorCode::unsupported, "unknown command to section losses");
  }
  return Bytes();
}

Status Losses::restore(BytesView snapshot) {
  TRY(losses_, decode(snapshot));
  return {};
}

std::vector<Problem> Losses::report(const Health& health) const {
  std::vector<Problem> problems;
  for (const Loss& loss : losses_) {
    const auto add = [&](const std::string& service, const std::string& subject) {
      problems.push_back({service,
                          fmt::format("{} lost: {} had their only copy. Restore them, then run asterism verify "
                                      "--accept-losses",
                                      subject, loss.node),
                          true});
    };
    if (loss.kind == Kind::table) {
      if (const auto table = shards_.table_name(static_cast<uint32_t>(loss.number)))
        add("tables", fmt::format("rows of {} are", *table));
    } else if (const GroupInfo* group = cluster_.groups().find(ShardId{loss.number})) {
      const ScopeName scope = health.name_of(group->scope);
      const std::string part = fmt::format("part {} of {}", group->number, scope.name);
      if (loss.kind == Kind::group) {
        add(scope.service, fmt::format("records of {} may be", part));
        continue;
      }
      problems.push_back({scope.service,
                          fmt::format("{} has lost acknowledged writes: it went on without {}, which had them. Write "
                                      "them again, then run asterism verify --accept-losses",
                                      part, loss.node),
                          true});
    }
  }
  return problems;
}

}  // namespace asterism
