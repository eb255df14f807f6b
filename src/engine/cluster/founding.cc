#include "engine/cluster/founding.h"

#include <ranges>

#include "engine/cluster/metadata_service.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"

namespace asterism {

constexpr Duration founders_poll = 2ms, ask_founder_again = 10ms, founder_answer_limit = 1s, tell_of_silence = 3s;

Founding::Founding(Executor& executor, Random& random, Rpc& rpc, const Liveness& liveness, const raft::Host& host,
                   Log log)
    : executor_(executor), random_(random), rpc_(rpc), liveness_(liveness), host_(host), log_(std::move(log)) {
  rpc.handle(rpc_method::took_part, [this](RpcRequest request) -> Task<Result<Bytes>> { co_return answer(request); });
}

// Request: the asker's number (u64). Answer: u8 1 where it may have taken part; the answerer's number, or 0.

Result<Bytes> Founding::answer(const RpcRequest& request) {
  ByteReader in(request.payload);
  const uint64_t number = in.u64_le();
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed question of a founder");
  if (number_ != 0) numbers_[request.from] = number;
  const bool runs = host_.has_group(metadata_shard);
  if (number_ == 0 && !runs) return fail(ErrorCode::unavailable, "this node has not begun yet");
  const auto heard = numbers_.find(request.from);
  const bool heard_in_time = heard != numbers_.end() && heard->second == number;
  const bool no_election = runs && !host_.raft(metadata_shard).term() && !host_.raft(metadata_shard).recovering();
  Bytes answer;
  ByteWriter out(answer);
  out.u8(heard_in_time || no_election ? 0 : 1);
  out.u64_le(number_);
  return answer;
}

Task<void> Founding::ask(NodeId node, std::map<NodeId, std::string>& silent, bool& took_part) {
  Bytes request;
  ByteWriter(request).u64_le(number_);
  while (true) {
    const auto answer = co_await rpc_.call(node, rpc_method::took_part, request, executor_.now() + founder_answer_limit,
                                           RpcPriority::control);
    if (answer) {
      ByteReader in(*answer);
      took_part |= in.u8() != 0;
      numbers_[node] = in.u64_le();
      silent.erase(node);
      co_return;
    }
    co_await sleep_for(ask_founder_again);
  }
}

Task<bool> Founding::is_new(std::map<NodeId, std::string> others, Duration least) {
  number_ = random_.next() | 1;
  std::map<NodeId, std::string> silent = others;
  bool took_part = false, told = false;
  TaskGroup asking(executor_);
  for (const auto& [node, name] : others) asking.spawn(ask(node, silent, took_part));
  const Instant began = executor_.now();
  while (!took_part && (!silent.empty() || executor_.now() < began + least)) {
    co_await sleep_for(founders_poll);
    took_part |= std::ranges::any_of(liveness_.callers(), [&](NodeId node) { return !others.contains(node); });
    if (executor_.now() > began + tell_of_silence && !silent.empty() && !std::exchange(told, true))
      log_.warning("waits for {}: the log here is empty, and only all other founders can tell that the cluster is new",
                   fmt::join(silent | std::views::values, ", "));
  }
  number_ = 0;
  if (took_part) numbers_.clear();
  co_return !took_part;
}

}  // namespace asterism
