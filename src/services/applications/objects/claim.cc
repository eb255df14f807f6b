#include "services/applications/objects/claim.h"

namespace asterism::applications::objects {

Status Claim::check() const {
  if (is_lost_) return fail(ErrorCode::wrong_epoch, "this node no longer holds the object");
  return {};
}

Task<Result<proto::Answer>> Claim::ask(proto::Question question) {
  CO_TRY_STATUS(check());
  question.set_epoch(epoch());
  // After a change of leader the replica of this node may lack writes that were acknowledged.
  const Table* table = store_.replica(group_);
  const bool is_current = table != nullptr && table->head().epoch() == epoch() && table->head().writes() >= writes_;
  if (is_current) co_return table->answer(question);
  auto answer = co_await store_.ask(group_, std::move(question), executor_.now() + request_limit);
  if (!answer && answer.error().code == ErrorCode::wrong_epoch) is_lost_ = true;
  co_return answer;
}

Task<Status> Claim::write(uint64_t application, std::string name, proto::Object change) {
  CO_TRY_STATUS(check());
  proto::Command command;
  command.set_application(application);
  command.set_name(std::move(name));
  command.mutable_write()->set_epoch(epoch());
  *command.mutable_write()->mutable_change() = std::move(change);
  const auto head = co_await store_.propose(group_, std::move(command), executor_.now() + request_limit);
  if (head) {
    writes_ = std::max(writes_, head->writes());
    co_return Status();
  }
  using enum ErrorCode;
  const ErrorCode code = head.error().code;
  const bool was_refused = code == too_large || code == overloaded || code == not_found;
  if (!was_refused) is_lost_ = true;
  co_return fail(head.error());
}

Task<Status> Claim::confirm(Instant deadline) {
  CO_TRY(const proto::Answer answer, co_await store_.ask(group_, proto::Question(), deadline));
  if (answer.head().epoch() != epoch()) is_lost_ = true;
  co_return check();
}

}  // namespace asterism::applications::objects
