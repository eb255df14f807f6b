#include "front/groups/group_session.h"

namespace asterism::group_set {

void ClientSession::add(Command command) {
  waiting_.push_back(std::move(command));
  if (tasks_.size() == 0) tasks_.spawn(run());
}

Task<void> ClientSession::run() {
  while (!waiting_.empty()) {
    std::vector<Command> commands = next_batch();
    if (commands.empty()) continue;
    Result<Reply> reply = co_await send(commands);
    if (!reply) {
      for (Command& command : commands) command.outcome.send(fail(reply.error()));
      continue;
    }
    const auto applied = static_cast<size_t>(reply->outcomes_size());
    for (size_t i = 0; i < applied; ++i)
      commands[i].outcome.send(take_outcome(*reply->mutable_outcomes(static_cast<int>(i))));
    for (; commands.size() > applied; commands.pop_back()) waiting_.push_front(std::move(commands.back()));
    commands.clear();
    co_await yield_now();  // callers that have their outcomes may add to the next batch
  }
}

std::vector<ClientSession::Command> ClientSession::next_batch() {
  std::vector<Command> commands;
  size_t bytes = 0;
  while (!waiting_.empty() && commands.size() < entry_commands_max && bytes < entry_bytes_wanted) {
    Command command = std::move(waiting_.front());
    waiting_.pop_front();
    if (command.deadline <= executor_.now())
      command.outcome.send(fail(ErrorCode::timeout, "the deadline passed before the command was sent"));
    if (!command.outcome) continue;
    bytes += command.bytes.size();
    commands.push_back(std::move(command));
  }
  return commands;
}

/// Tries until the last of the commands' deadlines. A batch that is given up cannot take effect after the next one,
/// whose sequence number is higher.
Task<Result<Reply>> ClientSession::send(std::vector<Command>& commands) {
  const Instant deadline = std::ranges::max_element(commands, {}, &Command::deadline)->deadline;
  if (!heard_at_ || executor_.now() - *heard_at_ > index_lifetime) {
    Request position;
    position.mutable_position();
    CO_TRY_STATUS(co_await call(std::move(position), deadline));
  }
  const bool is_large = commands.back().bytes.size() > large_message_bytes;
  if (is_large) co_await long_turn();
  Request request;
  {
    Entry entry;
    Batch& batch = *entry.mutable_batch();
    batch.set_session(id_);
    batch.set_sequence(++sequence_);
    batch.set_since(index_);
    // The first command is always applied, so only the others can be needed again.
    batch.add_commands(std::move(commands.front().bytes));
    for (const Command& command : std::span(commands).subspan(1)) batch.add_commands(command.bytes);
    request.set_entry(entry.SerializeAsString());
  }
  if (is_large) co_await long_turn();
  CO_TRY(Reply reply, co_await call(std::move(request), deadline));
  if (reply.expired())
    co_return fail(ErrorCode::timeout, "the outcome of the command is unknown: its session with group {} has expired",
                   group_);
  if (reply.outcomes().empty() || std::cmp_greater(reply.outcomes_size(), commands.size()))
    co_return fail(ErrorCode::corrupt, "{} outcomes for {} commands", reply.outcomes_size(), commands.size());
  co_return reply;
}

Task<Result<Reply>> ClientSession::call(Request request, Instant deadline) {
  request.set_group(group_);
  CO_TRY(Reply reply, co_await caller_.call(std::move(request), deadline));
  index_ = reply.index();
  heard_at_ = executor_.now();
  co_return reply;
}

}  // namespace asterism::group_set
