#include "services/content/peers/block_server.h"

#include "engine/runtime/timeout.h"

namespace asterism::content {

namespace {

constexpr size_t wants_answered_at_once = 256;
/// A block of this size is sent instead of HAVE, as Kubo does.
constexpr uint32_t block_instead_of_have_bytes_max = 1024;
/// Smaller blocks share a message.
constexpr uint64_t answer_bytes = 256 << 10;
/// Reads fail for a moment while the cluster replaces a leader, and DONT_HAVE would then send the peer away.
constexpr int local_attempts_max = 3;
constexpr Duration local_retry_pause = 500ms, source_idle_limit = 1s, missing_retry_delay = 100ms;

}  // namespace

void BlockServer::take_wants(RemotePeer& peer, std::vector<WantlistEntry> wants, bool replaces_all) {
  if (wants.empty() && !replaces_all) return;
  const auto [place, is_new] = clients_.try_emplace(peer.id, peer);
  Client& client = place->second;
  if (is_new) peer.tasks.spawn(serve(client));
  for (const WantlistEntry& want : wants) counters_.requests += want.kind != WantlistEntry::Kind::cancel;
  counters_.errors += client.wantlist.apply(std::move(wants), replaces_all);
  client.has_work.wake_all();
}

void BlockServer::blocks_added() {
  if (clients_.empty() || retry_timer_.armed()) return;
  retry_timer_.arm(executor_.now() + missing_retry_delay, [this] {
    for (auto& [id, client] : clients_) {
      client.retries_missing = true;
      client.has_work.wake_all();
    }
  });
}

Task<void> BlockServer::serve(Client& client) {
  while (true) {
    // Only between two batches, so that it includes what the last one has missed.
    if (std::exchange(client.retries_missing, false)) client.wantlist.retry_missing();
    if (client.wantlist.has_queued()) {
      const std::vector<WantlistEntry> wants = client.wantlist.take(wants_answered_at_once);
      if (co_await answer(client, wants)) continue;
      ++counters_.errors;
      // The peer takes no answers now. If it repeats a want, that is a new one.
      for (const WantlistEntry& want : wants) client.wantlist.settle(want.cid.hash);
    } else if (client.source == nullptr) {
      co_await client.has_work.wait();
    } else if (!co_await with_timeout(source_idle_limit, woken(client.has_work))) {
      client.source.reset();
    }
  }
}

Task<BlockServer::Sizes> BlockServer::look_up(const std::vector<WantlistEntry>& wants) {
  std::vector<Cid> cids;
  for (const WantlistEntry& want : wants) cids.push_back(want.cid);
  for (int attempt = 1; attempt <= local_attempts_max; ++attempt) {
    Result<Sizes> sizes = co_await local_.sizes(cids);
    if (sizes) co_return std::move(*sizes);
    co_await sleep_for(local_retry_pause);
  }
  counters_.errors += wants.size();
  co_return Sizes(wants.size());
}

void BlockServer::add_missing(Client& client, const WantlistEntry& want, BitswapMessage& answer) {
  if (want.sends_dont_have) answer.presences.push_back({.cid = want.cid, .is_present = false});
  client.wantlist.miss(want.cid.hash);
}

Task<Status> BlockServer::answer(Client& client, std::vector<WantlistEntry> wants) {
  const Sizes sizes = co_await look_up(wants);
  ASSERT(sizes.size() == wants.size());
  BitswapMessage presences;
  std::vector<Present> blocks;
  std::vector<Cid> expected;
  for (size_t place = 0; place < wants.size(); ++place) {
    const WantlistEntry& want = wants[place];
    if (!client.wantlist.is_taken(want.cid.hash)) continue;
    if (!sizes[place]) {
      add_missing(client, want, presences);
    } else if (want.kind == WantlistEntry::Kind::have && *sizes[place] > block_instead_of_have_bytes_max) {
      presences.presences.push_back({.cid = want.cid, .is_present = true});
      client.wantlist.settle(want.cid.hash);
    } else {
      blocks.push_back({.want = want, .size = *sizes[place]});
      expected.push_back(want.cid);
    }
  }
  if (!presences.presences.empty()) CO_TRY_STATUS(co_await client.outlet.send(presences.encode()));
  if (blocks.empty()) co_return Status();
  if (client.source == nullptr) client.source = local_.open();
  client.source->expect(std::move(expected));
  for (std::span<const Present> left = blocks; !left.empty();) {
    size_t count = 1;
    uint64_t bytes = left.front().size;
    while (count < left.size() && bytes + left[count].size <= answer_bytes) bytes += left[count++].size;
    CO_TRY_STATUS(co_await send_blocks(client, left.first(count), bytes));
    left = left.subspan(count);
  }
  co_return Status();
}

Task<Result<Bytes>> BlockServer::read_block(Client& client, const Cid& cid) {
  for (int attempt = 1;; ++attempt) {
    Result<Bytes> block = co_await client.source->get(cid);
    if (block || attempt == local_attempts_max) co_return block;
    // The source may remember a place from which the block has gone.
    client.source = local_.open();
    if (attempt == 1) continue;
    if (block.error().code == ErrorCode::not_found) co_return block;
    co_await sleep_for(local_retry_pause);
  }
}

Task<Status> BlockServer::send_blocks(Client& client, std::span<const Present> blocks, uint64_t bytes) {
  CO_TRY(const Semaphore::Permit memory, co_await client.outlet.reserve(bytes));
  BitswapMessage message;
  for (const Present& present : blocks) {
    const Cid& cid = present.want.cid;
    if (!client.wantlist.is_taken(cid.hash)) continue;
    Result<Bytes> block = co_await read_block(client, cid);
    if (block) {
      message.blocks.push_back({.prefix = cid, .bytes = std::move(*block)});
      client.wantlist.settle(cid.hash);
    } else {
      ++counters_.errors;
      add_missing(client, present.want, message);
    }
  }
  if (message.blocks.empty() && message.presences.empty()) co_return Status();
  CO_TRY_STATUS(co_await client.outlet.send(message.encode()));
  for (const SentBlock& block : message.blocks) {
    counters_.sent.add(block.bytes.size());
    client.peer.sent.add(block.bytes.size());
  }
  co_return Status();
}

}  // namespace asterism::content
