#include "services/queues/broker/holder.h"

namespace asterism::queues {

static std::unexpected<Error> holder_is_lost() { return fail(ErrorCode::closed, "this node has lost its queues"); }

Task<Status> Holder::await_opening() {
  while (is_opening_) co_await opened_.wait();
  co_return is_lost_ ? holder_is_lost() : Status();
}

Task<Result<proto::Outcome>> Holder::propose(proto::Command command) {
  if (is_lost_) return finished<Result<proto::Outcome>>(holder_is_lost());
  command.set_holder(id_);
  return watch(groups_.propose(group_, command));
}

Task<Result<proto::Outcome>> Holder::watch(Task<Result<proto::Outcome>> proposed) {
  Result<proto::Outcome> outcome = co_await std::move(proposed);
  if (outcome) co_return outcome;
  // These two come from the group itself, which may not have opened the holder.
  const bool is_broken = outcome.error().code == ErrorCode::corrupt || outcome.error().code == ErrorCode::unsupported;
  if (is_broken || !is_refusal(outcome.error())) lose(outcome.error());
  co_return outcome;
}

Task<Result<proto::Answer>> Holder::read(std::vector<uint64_t> deliveries) {
  proto::Question question;
  question.set_holder(id_);
  question.mutable_read()->mutable_deliveries()->Add(deliveries.begin(), deliveries.end());
  Result<proto::Answer> answer = co_await groups_.ask(group_, std::move(question));
  if (!answer) lose(answer.error());
  co_return answer;
}

uint64_t Holder::add_consumer(Deliver deliver) {
  consumers_[++last_consumer_] = std::move(deliver);
  return last_consumer_;
}

proto::Command Holder::forget_consumer(uint64_t number) {
  consumers_.erase(number);
  proto::Command command;
  command.mutable_cancel()->set_consumer(number);
  command.mutable_cancel()->set_after(read_through_);
  return command;
}

Task<Status> Holder::take_deliveries() {
  proto::Question question;
  question.set_holder(id_);
  question.set_deliveries_after(read_through_);
  CO_TRY(auto answer, co_await groups_.wait(group_, std::move(question), key::holder(id_)));
  if (!answer || is_lost_) co_return Status();
  read_through_ = answer->through();
  for (proto::Delivery& delivery : *answer->mutable_deliveries())
    if (const auto found = consumers_.find(delivery.consumer()); found != consumers_.end())
      found->second(std::move(delivery));
  co_return Status();
}

void Holder::lose(const Error& why) {
  if (std::exchange(is_lost_, true)) return;
  for (const auto& on_loss : users_) on_loss(why);
}

Holders::Holders(Member& member, QueueGroups& groups)
    : member_(member), groups_(groups), tasks_(member.ports.executor) {
  member.rpc.handle(method::holders, [this](RpcRequest) -> Task<Result<Bytes>> {
    Bytes ids;
    for (const auto& [group, holder] : holders_)
      if (!holder->is_lost_) ByteWriter(ids).u64_be(holder->id());
    co_return ids;
  });
}

std::shared_ptr<Holder> Holders::in(uint32_t group) {
  std::shared_ptr<Holder>& holder = holders_[group];
  if (holder && !holder->is_lost_) return holder;
  holder = std::make_shared<Holder>(groups_, group, member_.ports.random.between(1, INT64_MAX));
  proto::Command open;
  open.set_open_holder(member_.options.self.value);
  tasks_.spawn(run(holder, holder->propose(std::move(open))));
  return holder;
}

Task<bool> Holders::is_alive(NodeId node, uint64_t holder) {
  const auto ids = co_await member_.rpc.call(node, method::holders, {}, member_.ports.executor.now() + 1s);
  for (ByteReader in(ids ? *ids : BytesView()); !in.at_end();)
    if (in.u64_be() == holder) co_return true;
  co_return false;
}

/// The group's leader drops the holder when this node names it no more.
Task<void> Holders::run(std::shared_ptr<Holder> holder, Task<Result<proto::Outcome>> opening) {
  if (const auto opened = co_await std::move(opening); !opened) holder->lose(opened.error());
  holder->is_opening_ = false;
  holder->opened_.wake_all();
  while (!holder->is_lost_) {
    if (const Status taken = co_await holder->take_deliveries(); !taken) holder->lose(taken.error());
    if (holder->users_.empty()) holder->lose({ErrorCode::closed, "it is idle"});
  }
}

}  // namespace asterism::queues
