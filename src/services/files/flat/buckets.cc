#include "services/files/flat/buckets.h"

#include "services/files/object_attributes.h"

namespace asterism::flat {

std::optional<FlatBucket> state_of(const Names::Attributes& attributes) {
  const auto stored = attributes.find(object_attribute::flat);
  FlatBucket state;
  if (stored == attributes.end() || !state.ParseFromString(stored->second)) return std::nullopt;
  return state;
}

Buckets::Buckets(ClusterFiles& files) : files_(files), context_(files.context()), groups_(files) {
  files.on_flat_change([this] { return recall(); });
  context_.member.rpc.handle(rpc_method::flat_recall, [this](RpcRequest) -> Task<Result<Bytes>> {
    forget();
    co_return Bytes();
  });
}

Task<Result<Answer>> Buckets::find(std::string path) {
  const Instant asked_at = context_.executor.now();
  if (const auto kept = kept_.find(path); kept != kept_.end() && asked_at < kept->second.until)
    co_return kept->second.answer;
  const uint64_t recalls = recalls_;
  files::proto::Question question;
  question.set_path(path);
  question.mutable_object()->set_find_bucket(true);
  CO_TRY(Answer answer, co_await files_.names().ask(administrator, std::move(question)));
  const bool is_flat =
      std::ranges::count(answer.attributes(), object_attribute::flat, &files::proto::Attribute::name) > 0;
  // Nothing is recalled when a link to a bucket changes.
  if (!is_flat || answer.entries(0).name() != path || recalls != recalls_) co_return answer;
  if (kept_.size() == kept_max) kept_.clear();
  kept_[path] = {.answer = answer, .until = asked_at + kept_for};
  co_return answer;
}

void Buckets::forget() {
  kept_.clear();
  ++recalls_;
}

Task<void> Buckets::recall() {
  // A tenth more, for clocks that run at different rates.
  const Instant all_expired = context_.executor.now() + kept_for + kept_for / 10;
  forget();
  // Behind the barrier this node knows every node that may have asked for the bucket.
  bool all_have_forgotten = (co_await context_.member.metadata.barrier(all_expired)).has_value();
  const auto tell = [&](NodeId node) -> Task<void> {
    if (!co_await context_.member.rpc.call(node, rpc_method::flat_recall, {}, all_expired)) all_have_forgotten = false;
  };
  TaskGroup calls(context_.executor);
  for (const NodeInfo* node : context_.member.cluster.nodes_and_joiners())
    if (node->id != context_.self) calls.spawn(tell(node->id));
  co_await calls.join();
  if (!all_have_forgotten) co_await sleep_until(all_expired);
}

Task<Status> Buckets::replace(FileUser user, std::string path, files::proto::Step::ChangeFlat asked) {
  const bool was_flat = !asked.expected().empty();
  files::proto::Step step;
  step.set_path(std::move(path));
  *step.mutable_change_flat() = std::move(asked);
  const auto changed = co_await files_.names().take(std::move(user), std::move(step));
  if (!changed) {
    forget();
    co_return fail(changed.error());
  }
  if (was_flat) co_await recall();
  co_return Status();
}

Task<Status> Buckets::create(FileUser user, std::string path, FlatBucket wanted, std::optional<uint16_t> new_mode) {
  wanted.set_id(context_.random.next() >> 1);
  wanted.set_generation(1);
  // This creates the groups, so that no client's request waits for that.
  CO_TRY_STATUS(co_await is_empty(wanted.id()));
  files::proto::Step::ChangeFlat asked;
  asked.set_wanted(wanted.SerializeAsString());
  if (new_mode) asked.set_new_mode(*new_mode);
  co_return co_await replace(std::move(user), std::move(path), std::move(asked));
}

Task<Status> Buckets::change(std::string path, uint64_t id, std::function<Status(FlatBucket&)> edit) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    kept_.erase(path);
    CO_TRY(const Answer found, co_await find(path));
    std::optional<FlatBucket> state = state_of(from_proto(found.attributes()));
    if (!state || state->id() != id) co_return fail(ErrorCode::not_found, "{} was removed meanwhile", path);
    files::proto::Step::ChangeFlat asked;
    asked.set_expected(state->SerializeAsString());
    CO_TRY_STATUS(edit(*state));
    asked.set_wanted(state->SerializeAsString());
    const Status changed = co_await replace(administrator, path, std::move(asked));
    if (changed || changed.error().code != ErrorCode::closed || attempt == attempts_max) co_return changed;
  }
}

Task<Status> Buckets::reopen(std::string path, FlatBucket closed) {
  files::proto::Step::ChangeFlat asked;
  asked.set_expected(closed.SerializeAsString());
  closed.set_generation(closed.generation() + 1);
  asked.set_wanted(closed.SerializeAsString());
  const Status changed = co_await replace(administrator, std::move(path), std::move(asked));
  // The caller's next look shows what another has made of the bucket.
  const bool is_overtaken =
      !changed && (changed.error().code == ErrorCode::closed || changed.error().code == ErrorCode::not_found);
  co_return is_overtaken ? Status() : changed;
}

Task<Result<bool>> Buckets::is_empty(uint64_t id) {
  ObjectQuestion query;
  query.set_bucket(id);
  query.mutable_list()->set_with_versions(true);
  CO_TRY(const Answer page, co_await groups_.list(std::move(query)));
  co_return !page.more();
}

/// Each group closes the generation if it has no version. The directory goes only if no writer has reopened it since.
Task<Status> Buckets::remove(FileUser user, std::string path, FlatBucket bucket) {
  const auto not_empty = fail(ErrorCode::already_exists, "{} is not empty", path);
  CO_TRY(const bool looks_empty, co_await is_empty(bucket.id()));
  if (!looks_empty || bucket.is_converting()) co_return not_empty;
  files::proto::Step closing;
  closing.mutable_object()->set_bucket(bucket.id());
  closing.mutable_object()->set_generation(bucket.generation());
  closing.mutable_object()->set_close(true);
  CO_TRY(const std::vector<Answer> answers, co_await groups_.take_in_all(std::move(closing)));
  for (const Answer& answer : answers)
    if (answer.object().refusal() != ObjectAnswer::NONE) co_return not_empty;
  files::proto::Step::ChangeFlat asked;
  asked.set_expected(bucket.SerializeAsString());
  co_return co_await replace(std::move(user), std::move(path), std::move(asked));
}

}  // namespace asterism::flat
