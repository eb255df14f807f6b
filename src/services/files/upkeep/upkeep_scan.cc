// Reading this node's copies to find damage: in the background, and for `asterism verify`.
#include "services/files/upkeep/upkeep.h"

namespace asterism {

static constexpr Duration first_scrub_after = 60s;
static constexpr size_t scrubbed_at_once = 256 << 10;

Task<void> Upkeep::scrub() {
  co_await sleep_for(first_scrub_after);
  while (true) {
    const Instant begun = context_.executor.now();
    const auto folders = co_await pieces_.store().folders();
    for (const uint64_t folder : folders.value_or(std::vector<uint64_t>())) {
      const auto stored = co_await pieces_.store().list(folder);
      for (const auto& each : stored.value_or(std::vector<PieceStore::Stored>()))
        co_await read_through(each.piece, scrub_bytes_per_s);
    }
    co_await sleep_until(begun + scrub_every);
  }
}

Task<bool> Upkeep::read_through(uint64_t piece, uint64_t bytes_per_s) {
  for (uint64_t offset = 0; !pieces_.store().writes(piece);) {
    const Instant begun = context_.executor.now();
    const auto bytes = co_await pieces_.read_own(piece, offset, scrubbed_at_once);
    if (!bytes) co_return bytes.error().code == ErrorCode::not_found;
    if (bytes->empty()) break;
    offset += bytes->size();
    if (bytes_per_s != 0) co_await sleep_until(begun + Duration(1s) * bytes->size() / bytes_per_s);
  }
  co_return true;
}

/// Answer: the number of damaged copies.
Task<Result<Bytes>> Upkeep::serve_scan(Instant deadline) {
  const Instant began = context_.executor.now(), until = began + std::min(scan_time_max, (deadline - began) / 2);
  CO_TRY_STATUS(co_await compare_disk());
  uint64_t damaged = 0;
  const uint64_t first = next_scanned_;
  // Only the copies that files have: a crash leaves unfinished ones behind.
  for (const auto& [from, to] : {std::pair(first, UINT64_MAX), std::pair(uint64_t{0}, first)}) {
    for (uint64_t next = from; next < to && context_.executor.now() < until;) {
      CO_TRY(const std::vector<uint64_t> held, co_await owners_.held_by(context_.self, next, PieceStore::folder_ids));
      next = held.empty() ? to : held.back() + 1;
      for (const uint64_t piece : held) {
        if (piece >= to || context_.executor.now() >= until) break;
        damaged += co_await read_through(piece, 0) ? 0 : 1;
        next_scanned_ = piece + 1;
      }
    }
  }
  if (context_.executor.now() >= until)
    context_.log.info("verify has read only some pieces; the next one goes on from there");
  Bytes answer;
  ByteWriter(answer).varint(damaged);
  co_return answer;
}

Task<std::vector<std::string>> Upkeep::scan_all(Instant deadline) {
  std::vector<std::string> words;
  if (!names_.exists()) co_return words;
  const auto scan = [&](NodeId node) -> Task<void> {
    // The comparison of the copies names a node that does not answer.
    const auto answer =
        co_await context_.member.rpc.call(node, rpc_method::piece_scan, {}, deadline, RpcPriority::bulk);
    if (const uint64_t damaged = answer ? ByteReader(*answer).varint() : 0)
      words.push_back(fmt::format("copies of contents that {} lacks or has damaged: {}",
                                  context_.member.cluster.name_of(node), damaged));
  };
  TaskGroup scanning(context_.executor);
  for (const NodeId node : context_.member.nodes_up()) scanning.spawn(scan(node));
  co_await scanning.join();
  co_return words;
}

}  // namespace asterism
