#include "services/databases/proxy/ends.h"

#include "front/feeds/feeds.h"
#include "front/postgres/other_port.h"
#include "front/service/neighbours.h"
#include "services/databases/defects.h"

namespace asterism::databases {

static constexpr size_t paced_piece_bytes = 32 << 10;
static constexpr Duration replication_pace = 5ms;
/// The server sends a long answer in pieces of this size.
static constexpr size_t long_answer_bytes = 8192;

ClientEnd::ClientEnd(Tunnels& tunnels, NodeId peer, std::shared_ptr<Stream> stream, const ServiceContext& context,
                     std::optional<Principal> role, const proto::Login& login)
    : End(tunnels, Tunnels::other_end(login.tunnel()), peer, std::move(stream)),
      context_(context),
      role_(std::move(role)),
      is_superuser_(login.is_superuser()) {}

Task<Status> ClientEnd::before_sending(BytesView& requests) {
  if (role_ && (!role_->rights().login || role_->rights().superuser != is_superuser_))
    co_return fail(ErrorCode::unauthorized, "the role has changed");
  sent_at_ = context_.executor.now();
  if (!other_instances) co_return Status();
  if (auto statement = other_instances->scan(requests))
    co_await other_instances->divert(std::move(*statement), requests);
  co_return Status();
}

Task<Status> ClientEnd::before_writing(BytesView& answers) {
  const AnswerCounter::Counts counts = counter_.scan(answers);
  for (uint64_t i = 0; i < counts.requests; ++i) context_.traffic.count(context_.executor.now() - sent_at_, false);
  if (counts.error_at && other_instances && co_await other_instances->answer(answers, *counts.error_at))
    co_return Status();
  context_.traffic.errors += counts.errors;
  if (!counts.error_at) co_return Status();
  const auto* const hints = dynamic_cast<const wire::MissingRelationHints*>(context_.neighbours.database_feeds);
  if (hints == nullptr || !hints->find_hint) co_return Status();
  hinted_answers_ = with_relation_hint(answers, *counts.error_at, hints->find_hint);
  if (hinted_answers_) answers = *hinted_answers_;
  co_return Status();
}

ServerEnd::ServerEnd(Tunnels& tunnels, NodeId peer, std::unique_ptr<Stream> stream, std::shared_ptr<ServerRun> run,
                     proto::Login login)
    : End(tunnels, login.tunnel(), peer, std::move(stream)),
      run_(std::move(run)),
      login_(std::move(login)),
      missed_layouts_(login_.is_routed() ? &run_->missed_layouts[peer] : nullptr) {
  // The watch over the disk looks more often while there are sessions.
  if (++run_->sessions == 1) run_->server.group.changed.wake_all();
}

Task<Status> ServerEnd::before_sending(BytesView& answers) {
  CO_TRY_STATUS(check_session());
  if (login_.wants_standby()) co_return Status();
  DiskGuard& disks = run_->primary.disks();
  if (answers.size() >= long_answer_bytes && disks.paces_readers()) co_await disks.pace_reader(answers.size());
  if (has_barrier_) answers = barrier_.pass_answers(answers, disks.is_refusing(), disks.reason());
  if (run_->server.context.logins == nullptr && role_changes_.scan(answers)) co_await run_->common_role.renew();
  if (subscription_changes_.scan(answers)) CO_TRY_STATUS(co_await run_->primary.subscriptions().secure_for_session());
  if (handles_slots_) CO_TRY_STATUS(co_await await_slots(answers));
  co_return co_await run_->primary.admit_answers();
}

Task<Status> ServerEnd::await_slots(BytesView answers) {
  SlotKeeper& slots = run_->primary.slots();
  if (login_.replicates() && !process_id_) process_id_ = find_process_id(answers).value_or(0);
  const bool skips_save = run_->server.context.defects.has(defect::acknowledge_unsaved_slot);
  if (ends_request(answers) && !skips_save) co_return co_await slots.save();
  if (!login_.replicates()) co_return Status();
  // Each piece costs a query, so a sender that follows single commits gets time to fill the next one.
  if (answers.size() < paced_piece_bytes) co_await sleep_until(next_look_at_);
  next_look_at_ = run_->server.context.executor.now() + replication_pace;
  co_return co_await slots.await_sent(*process_id_);
}

Task<Status> ServerEnd::before_writing(BytesView& requests) {
  if (!handles_slots_) handles_slots_ = names_slot_function(requests);
  if (login_.wants_standby()) run_->standby.expect_reader();
  if (login_.wants_standby() && login_.has_max_lag_ms())
    CO_TRY_STATUS(co_await run_->standby.catch_up(login_.max_lag_ms() * 1ms));
  if (!login_.wants_standby() && run_->passwords.is_behind()) co_await run_->passwords.catch_up();
  if (has_barrier_) requests = barrier_.pass_requests(requests, run_->primary.disks().is_refusing());
  co_return check_session();
}

Status ServerEnd::check_session() {
  if (login_.wants_standby() && run_->role != Report::STANDBY)
    return fail(ErrorCode::closed, "the standby was promoted");
  if (!login_.sql_password().empty()) {
    std::string fingerprint = fingerprint_of_user(run_->server.context.access, login_.user());
    if (!user_fingerprint_.empty() && fingerprint != user_fingerprint_)
      return fail(ErrorCode::closed, "the role's password may have ended");
    user_fingerprint_ = std::move(fingerprint);
  }
  if (missed_layouts_ != nullptr && *missed_layouts_ != missed_at_login_)
    return fail(ErrorCode::closed, "the router may have missed a change of the tables");
  const bool is_before_pause = login_.directory_epoch() < run_->paused_epoch && !login_.is_of_node();
  if (is_before_pause && login_.database() == run_->paused_database)
    return fail(ErrorCode::closed, "the database moves");
  return {};
}

}  // namespace asterism::databases
