// How a host passes applied entries on, and takes them. The form: varint term, applied index and its term, the index
// before the entries and its term; u8 1 and a snapshot (its description, varint length, bytes) or u8 0; the entries.
#include "engine/raft/host_group.h"

namespace asterism::raft {

constexpr uint64_t relayed_bytes_wanted = 1 << 20;

Host::LogEnd Host::applied_end(ShardId id) const {
  const Group& group = *find(id);
  // A snapshot that has arrived reaches the stored log in the next turn.
  const LogIndex applied = group.raft->applied_index();
  const std::optional<Term> term = group.received.contains(applied) ? std::nullopt : group.log->term(applied);
  if (term) return {.index = applied, .term = *term};
  return {.index = group.log->snapshot_meta().index, .term = group.log->snapshot_meta().term};
}

Bytes Host::relay(ShardId id, LogIndex after) const {
  const Group& group = *find(id);
  const GroupLog& log = *group.log;
  const LogEnd end = applied_end(id);
  const bool needs_snapshot = after < log.snapshot_meta().index;
  const LogIndex before = needs_snapshot ? log.snapshot_meta().index : std::min(after, end.index);
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(group.raft->term().value);
  out.varint(end.index.value);
  out.varint(end.term.value);
  out.varint(before.value);
  out.varint(log.term(before).value().value);
  out.u8(needs_snapshot ? 1 : 0);
  if (needs_snapshot) {
    encode(log.snapshot_meta(), out);
    out.varint(log.snapshot_data()->size());
    out.raw(*log.snapshot_data());
  } else if (before < end.index) {
    for (const Entry& entry : log.entries(before + 1, end.index, relayed_bytes_wanted)) encode(entry, out);
  }
  return bytes;
}

static Status read_relayed_entries(ByteReader& in, Relayed& relayed) {
  Host::LogEnd last{.index = relayed.before, .term = relayed.before_term};
  while (!in.at_end()) {
    TRY(Entry entry, decode_entry(in));
    if (entry.index != last.index + 1 || entry.term < last.term)
      return fail(ErrorCode::corrupt, "relayed entry {} does not follow {}", entry.index, last.index);
    if (entry.kind == EntryKind::config_change) TRY_STATUS(ConfigurationHistory().append(entry));
    last = {.index = entry.index, .term = entry.term};
    relayed.entries.push_back(std::move(entry));
  }
  if (in.failed() || last.term > relayed.term) return fail(ErrorCode::corrupt, "malformed relayed entries");
  return {};
}

Status Host::take_relayed(ShardId id, BytesView bytes) {
  Group* group = find(id);
  if (group == nullptr || stopped()) return fail(ErrorCode::unavailable, "group {} does not run here", id);
  ByteReader in(bytes);
  Relayed relayed{.term = Term{in.varint()},
                  .applied = LogIndex{in.varint()},
                  .applied_term = Term{in.varint()},
                  .before = LogIndex{in.varint()},
                  .before_term = Term{in.varint()}};
  BytesView snapshot;
  if (in.u8() != 0) {
    TRY(relayed.snapshot, decode_snapshot_meta(in));
    snapshot = in.raw(in.varint());
    if (relayed.snapshot->index != relayed.before || relayed.snapshot->term != relayed.before_term)
      return fail(ErrorCode::corrupt, "a relayed snapshot ends elsewhere than its entries begin");
  }
  TRY_STATUS(read_relayed_entries(in, relayed));
  const LogIndex applied = group->raft->applied_index();
  group->raft->learn(relayed);
  if (group->raft->applied_index() > applied) group->received[relayed.before] = make_payload(Bytes(snapshot));
  touch(*group);
  return {};
}

}  // namespace asterism::raft
