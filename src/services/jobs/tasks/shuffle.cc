#include "services/jobs/tasks/shuffle.h"

#include "engine/runtime/one_shot.h"
#include "services/jobs/tasks/methods.h"

namespace asterism::jobs {

static constexpr Duration transfer_limit = 30s;

/// A node that is frozen or cut off is given up when the failure detector says so, long before the call's deadline.
static Task<Result<Bytes>> call_holder(ServiceContext& context, NodeId node, RpcMethod method, Buffers payload) {
  const auto unreachable = [&] {
    return fail(ErrorCode::unavailable, "{} is down", context.member.cluster.name_of(node));
  };
  if (!context.member.liveness.up(node)) co_return unreachable();
  OneShot<Bytes> outcome;
  auto sender = outcome.sender();
  const auto call = [&]() -> Task<void> {
    sender.send(co_await context.member.rpc.call_shared(node, method, std::move(payload),
                                                        context.executor.now() + transfer_limit, RpcPriority::bulk));
  };
  const auto watch = [&]() -> Task<void> {
    while (context.member.liveness.up(node)) co_await sleep_for(500ms);
    sender.send(unreachable());
  };
  TaskGroup tasks(context.executor);
  tasks.spawn(call());
  tasks.spawn(watch());
  co_return co_await outcome.receive();
}

ShuffleWriter::ShuffleWriter(ServiceContext& context, uint64_t job, uint64_t attempt, std::vector<NodeId> holders,
                             uint32_t partitions)
    : context_(context), job_(job), attempt_(attempt), partitions_(partitions) {
  for (const NodeId node : holders) holders_.push_back({node});
}

void ShuffleWriter::queue(Holder& holder, const Buffer& bytes) {
  if (holder.pending.size() == 0) {
    ByteWriter out(holder.pending.tail());
    for (const uint64_t number : {job_, attempt_, holder.bytes}) out.varint(number);
  }
  holder.pending.add(bytes);
  holder.bytes += bytes.size();
}

Task<Status> ShuffleWriter::push(std::vector<RunPiece> pieces) {
  for (const RunPiece& piece : pieces) {
    const bool begins = !std::exchange(continues_, true) || runs_.back().partition != piece.partition;
    if (begins) runs_.push_back({.partition = piece.partition, .attempt = attempt_});
    Run& run = runs_.back();
    run.bytes += piece.frames.size();
    run.largest_frame = std::max<uint64_t>(run.largest_frame, piece.largest_frame);
    for (size_t copy = 0; copy < std::min<size_t>(2, holders_.size()); ++copy) {
      Holder& holder = holders_[(piece.partition + copy) % holders_.size()];
      if (begins) run.locations.push_back({holder.node, holder.bytes});
      queue(holder, piece.frames);
    }
  }
  pieces.clear();
  if (runs_.size() > runs_max)
    co_return fail(ErrorCode::too_large, "a map task has more than {} sorted runs: use fewer reduce tasks", runs_max);
  co_return co_await flush();
}

Task<void> ShuffleWriter::send(Holder& holder) {
  Buffers payload = holder.pending.take();
  if (holder.failure) co_return;
  const auto sent = co_await call_holder(context_, holder.node, method::push, std::move(payload));
  if (!sent) holder.failure = sent.error();
}

Task<Status> ShuffleWriter::flush() {
  TaskGroup sending(context_.executor);
  for (Holder& holder : holders_)
    if (holder.pending.size() > 0) sending.spawn(send(holder));
  co_await sending.join();
  for (size_t i = 0; i < std::min<size_t>(partitions_, holders_.size()); ++i)
    if (holders_[i].failure && holders_[(i + 1) % holders_.size()].failure)
      co_return fail(ErrorCode::unavailable, "no node takes the map output: {}", holders_[i].failure->message);
  co_return Status();
}

Task<Status> ShuffleWriter::finish(proto::Attempt& report) {
  for (Holder& holder : holders_) {
    Bytes index;
    ByteWriter out(index);
    for (const Run& run : runs_) {
      if (!std::ranges::count(run.locations, holder.node, &Run::Location::node)) continue;
      for (const uint64_t number : {uint64_t{run.partition}, run.bytes, run.largest_frame, run.locations.front().offset,
                                    run.locations.back().offset})
        out.varint(number);
    }
    FrameWriter frame;
    frame.add_encoded(index);
    proto::Copy& copy = *report.add_copies();
    copy.set_node(holder.node.value);
    copy.set_index_offset(holder.bytes);
    copy.set_index_bytes(static_cast<uint32_t>(frame.size()));
    queue(holder, frame.take());
  }
  CO_TRY_STATUS(co_await flush());
  for (int i = 0; const Holder& holder : holders_) report.mutable_copies(i++)->set_lost(holder.failure.has_value());
  co_return Status();
}

Task<Result<std::vector<Run>>> ShuffleReader::runs_of(uint32_t task, const proto::MapOutput& output,
                                                      uint32_t partition) {
  const auto count = static_cast<uint32_t>(output.copies_size());
  std::vector<const proto::Copy*> copies;
  for (uint32_t i = 0; i < std::min(2U, count); ++i)
    copies.push_back(&output.copies(static_cast<int>((partition + i) % count)));
  Result<Bytes> index = fail(ErrorCode::unavailable, "the output of task m{} is lost", task);
  const bool second_first =
      count > 1 && (NodeId{copies[1]->node()} == context_.self || silent_.contains({copies[0]->node()}));
  for (size_t i = 0; i < copies.size() && !index; ++i) {
    const proto::Copy& copy = *copies[second_first ? 1 - i : i];
    if (copy.lost()) continue;
    const Run whole{
        .task = task, .attempt = output.attempt(), .locations = {{NodeId{copy.node()}, copy.index_offset()}}};
    index = co_await read(whole, 0, copy.index_bytes());
  }
  CO_TRY_STATUS(index);
  std::vector<Run> runs;
  for (ByteReader in(BytesView(*index).substr(frame_header_bytes)); !in.at_end();) {
    Run run{.task = task, .partition = static_cast<uint32_t>(in.varint()), .attempt = output.attempt()};
    run.bytes = in.varint();
    run.largest_frame = in.varint();
    const std::array offsets{in.varint(), in.varint()};
    if (run.partition != partition) continue;
    for (size_t i = 0; i < copies.size(); ++i)
      if (!copies[i]->lost()) run.locations.push_back({NodeId{copies[i]->node()}, offsets[i]});
    runs.push_back(std::move(run));
  }
  co_return runs;
}

Task<Result<Bytes>> ShuffleReader::read(const Run& run, uint64_t offset, uint64_t size) {
  std::vector<Run::Location> locations = run.locations;
  std::ranges::sort(locations, {}, [this](const Run::Location& location) {
    return std::pair(silent_.contains(location.node), location.node != context_.self);
  });
  std::string cause = "it is lost";
  for (const auto [node, start] : locations) {
    if (lost_.contains({run.task, node})) continue;
    Bytes request;
    for (const uint64_t number : {report_.job(), run.attempt, start + offset, size}) ByteWriter(request).varint(number);
    auto bytes = co_await call_holder(context_, node, method::fetch, pieces_of(std::move(request)));
    const size_t whole = bytes && bytes->size() == size ? check_frames(*bytes).value_or(0) : 0;
    if (whole > 0) {
      bytes->resize(whole);
      co_return std::move(*bytes);
    }
    cause = bytes ? "it is damaged" : bytes.error().message;
    if (!bytes && bytes.error().code != ErrorCode::not_found && bytes.error().code != ErrorCode::io) {
      silent_.insert(node);
    } else if (lost_.emplace(run.task, node).second) {
      proto::Loss& loss = *report_.add_losses();
      loss.set_task(run.task);
      loss.set_attempt(run.attempt);
      loss.set_node(node.value);
    }
  }
  co_return fail(ErrorCode::unavailable, "the output of task m{} cannot be read: {}", run.task, cause);
}

}  // namespace asterism::jobs
