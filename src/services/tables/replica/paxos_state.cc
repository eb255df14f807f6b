#include "services/tables/replica/paxos_state.h"

#include <algorithm>

namespace asterism::tables {

enum class PaxosColumn : uint32_t {
  promised = 1,   // a tombstone; its timestamp is the ballot
  accepted = 2,   // likewise, or live with the proposal: timestamp u64, first ballot u64, mutation
  committed = 3,  // expiring, with the proposal's timestamp; the value is its first ballot, u64
};

static Cell paxos_cell(PaxosColumn column, Cell::Kind kind, int64_t timestamp_us, BytesView value) {
  Cell cell;
  cell.column = static_cast<uint32_t>(column);
  cell.kind = kind;
  cell.timestamp_us = timestamp_us;
  cell.local_s = timestamp_us / 1'000'000;
  cell.value = value;
  return cell;
}

void PaxosState::merge(PaxosState other) {
  promised = std::max(promised, other.promised);
  committed = std::max(committed, other.committed);
  const bool is_newer = other.accepted > accepted || (other.accepted == accepted && !other.pending);
  if (!is_newer) return;
  accepted = other.accepted;
  pending = std::move(other.pending);
}

Bytes PaxosState::encode() const {
  Bytes proposal;
  if (pending) {
    ByteWriter out(proposal);
    out.u64_be(static_cast<uint64_t>(pending->id.timestamp_us));
    out.u64_be(static_cast<uint64_t>(pending->id.first_ballot));
    out.raw(pending->mutation);
  }
  Bytes first_ballot;
  ByteWriter(first_ballot).u64_be(static_cast<uint64_t>(committed.first_ballot));

  using enum Cell::Kind;
  Row row;
  row.cells.reserve(3);
  if (promised != 0) row.cells.push_back(paxos_cell(PaxosColumn::promised, tombstone, promised, {}));
  if (accepted != 0)
    row.cells.push_back(paxos_cell(PaxosColumn::accepted, pending ? live : tombstone, accepted, proposal));
  if (committed != ProposalId())
    row.cells.push_back(paxos_cell(PaxosColumn::committed, expiring, committed.timestamp_us, first_ballot));
  Bytes bytes;
  encode_row(row, bytes);
  return bytes;
}

Result<PaxosState> PaxosState::decode(BytesView row) {
  PaxosState state;
  if (row.empty()) return state;
  Row decoded;
  TRY_STATUS(decode_row(row, decoded));
  for (const Cell& cell : decoded.cells) {
    ByteReader in(cell.value);
    switch (static_cast<PaxosColumn>(cell.column)) {
      case PaxosColumn::promised:
        state.promised = cell.timestamp_us;
        break;
      case PaxosColumn::accepted:
        state.accepted = cell.timestamp_us;
        if (cell.kind != Cell::Kind::live) break;
        state.pending.emplace();
        state.pending->id.timestamp_us = static_cast<int64_t>(in.u64_be());
        state.pending->id.first_ballot = static_cast<Ballot>(in.u64_be());
        state.pending->mutation = in.rest();
        TRY_STATUS(MutationView::decode(state.pending->mutation));
        break;
      case PaxosColumn::committed:
        state.committed = {.timestamp_us = cell.timestamp_us, .first_ballot = static_cast<Ballot>(in.u64_be())};
        break;
      default:
        in.fail();
    }
    if (in.failed()) return fail(ErrorCode::corrupt, "a Paxos state is malformed");
  }
  // A pending proposal outlives its purged promise.
  state.promised = std::max(state.promised, state.accepted);
  return state;
}

std::vector<uint32_t> replicated_tables(const Schema& schema, std::string_view keyspace) {
  std::vector<uint32_t> numbers;
  const Keyspace* found = schema.keyspace(keyspace);
  if (found == nullptr) return numbers;
  for (const auto& [name, table] : found->tables) {
    numbers.push_back(table->number);
    numbers.push_back(paxos_table_of(table->number));
  }
  for (const auto& [name, view] : found->views) numbers.push_back(view->number);
  return numbers;
}

}  // namespace asterism::tables
