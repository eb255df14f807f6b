#include "services/queues/broker/commit.h"

#include "engine/runtime/slices.h"
#include "services/queues/defects.h"

namespace asterism::queues {

namespace {

/// Collected steps are staged before they exceed this. Each message and settlement counts with staged_item_weight more.
constexpr size_t staged_bytes_wanted = 512 << 10, staged_item_weight = 256;
/// A commit that a backup's hold has put off is sent again after this time.
constexpr Duration held_commit_pause = 10ms;

/// One attempt. Errors also: wrong_epoch (a group has split or is about to, and nothing was done).
class Commit {
 public:
  /// Without `knows_local_queues`, a queue that is missing under its name alone fails the attempt with not_found.
  Commit(ClientLink& link, const TransactionContent& content, bool knows_local_queues)
      : broker_(link.broker),
        session_(link.session),
        content_(content),
        knows_local_queues_(knows_local_queues),
        id_(broker_.context.random.next()),
        is_routed_(content.publications.size()) {}

  Task<Result<std::vector<bool>>> run() {
    Status committed = co_await prepare();
    if (committed.has_value() && !participants_.empty()) committed = co_await decide();
    using Staged = proto::StagedTransaction;
    const Status concluded = co_await conclude(committed.has_value() ? Staged::COMMITTED : Staged::ABORTED);
    if (!committed) co_await discard_large_bodies();
    CO_TRY_STATUS(committed);
    CO_TRY_STATUS(concluded);
    broker_.published += content_.publications.size();
    for (size_t index = 0; index < is_routed_.size(); ++index)
      if (!is_routed_[index])
        broker_.discards.note(Discard::unroutable, session_.vhost(), content_.publications[index].exchange);
    for (const auto& [address, message] : replies_) broker_.direct_replies.send(address, message);
    co_return std::move(is_routed_);
  }

 private:
  struct Participant {
    Participant(uint32_t in, std::shared_ptr<Holder> holder) : group(in), use(std::move(holder), [](const Error&) {}) {}

    const uint32_t group;  // of the holder's family
    const HolderUse use;
    proto::Command::Stage collected;
    std::vector<size_t> publications;  // the index for each of the first collected steps; settlements follow these
    std::vector<uint64_t> large_bodies;
    bool has_parts = false;  // in the group
  };
  struct InFlight {
    Participant* participant;
    Task<Result<proto::Outcome>> outcome;
  };

  /// Stages all but the coordinator's last part.
  Task<Status> prepare() {
    Slicer slicer;
    for (size_t index = 0; index < content_.publications.size(); ++index) {
      CO_TRY_STATUS(co_await add_publication(index));
      co_await slicer.after_item();
    }
    for (const Settlement& each : content_.settlements) {
      CO_TRY_STATUS(co_await make_room(0));
      CO_TRY_STATUS(add_settlement(each));
    }
    if (participants_.size() <= 1) co_return Status();  // one command does it all
    co_return co_await stage_all_but(&coordinator());
  }

  Task<Status> add_publication(size_t index) {
    const Publication& publication = content_.publications[index];
    CO_TRY_STATUS(co_await session_.check_publish(publication));
    CO_TRY(const Routing routing, session_.routing_of(publication));
    const bool needs_queue = content_.needs_queues && publication.needs_queue();
    for (const auto& [name, id] : routing.targets) {
      if (id == 0 && DirectReplies::is_address(name)) {
        replies_.emplace_back(name, publication.message);
        is_routed_[index] = true;
        continue;
      }
      proto::Command step;
      *step.mutable_queue() = queue_name(session_.vhost(), name, id);
      const uint32_t group = broker_.groups.group_of(step.queue());
      if (!broker_.groups.check_home(group)) co_return check_receipt({.is_refused = true}, true);
      CO_TRY_STATUS(co_await make_room(publication.message.size()));
      Participant& participant =
          participant_in(group, broker_.groups.owner_of(broker_.groups.target_of(group, step.queue())));
      const Bytes& message = routing.message_for(name, publication);
      if (publication.large_body.empty()) {
        step.mutable_enqueue()->add_messages(message);
      } else {
        CO_TRY(*step.mutable_enqueue(),
               co_await upload_body(broker_, participant.use.holder(), step.queue(), message, publication.large_body));
        participant.large_bodies.push_back(step.enqueue().large_body());
      }
      step.mutable_enqueue()->set_needs_queue(needs_queue || (id == 0 && !knows_local_queues_));
      *participant.collected.add_steps() = std::move(step);
      participant.publications.push_back(index);
    }
    co_return Status();
  }

  /// A group that lacks the delivery ignores the step.
  Status add_settlement(const Settlement& settlement) {
    const uint32_t root = settlement.delivery.holder->group();
    const QueueGroups::Target all = broker_.groups.groups_with(root, settlement.delivery.number);
    for (std::optional group = all.group; group; group = broker_.groups.next_of(all, *group)) {
      Participant& participant = participant_in(root, *group);
      if (&participant.use.holder() != settlement.delivery.holder)
        return fail(ErrorCode::closed, "a message of the transaction has returned to its queue");
      proto::Command::Settle& step = *participant.collected.add_steps()->mutable_settle();
      step.set_kind(settlement.kind);
      step.add_deliveries(settlement.delivery.number);
    }
    return {};
  }

  Participant& participant_in(uint32_t root, uint32_t group) {
    if (const auto found = participants_.find(group); found != participants_.end()) return found->second;
    return participants_.try_emplace(group, group, broker_.holders.in(root)).first->second;
  }

  /// A replicated group is preferred: the holders of local queues have the highest numbers.
  Participant& coordinator() {
    const auto root_of = [](const auto& each) { return each.second.use.holder().group(); };
    if (coordinator_ == nullptr) coordinator_ = &std::ranges::min_element(participants_, {}, root_of)->second;
    return *coordinator_;
  }

  static proto::Participant address_of(const Participant& participant) {
    proto::Participant address;
    address.set_group(participant.group);
    address.set_holder(participant.use.holder().id());
    return address;
  }

  Task<Status> make_room(size_t bytes) {
    if (collected_bytes_ > 0 && collected_bytes_ + bytes > staged_bytes_wanted) {
      CO_TRY_STATUS(co_await stage_all_but(nullptr));
      collected_bytes_ = 0;
    }
    collected_bytes_ += bytes + staged_item_weight;
    co_return Status();
  }

  Task<Result<proto::Outcome>> stage(Participant& participant) {
    proto::Command command;
    proto::Command::Stage& part = *command.mutable_stage();
    part.Swap(&participant.collected);
    part.set_transaction(id_);
    part.set_own_group(participant.group);
    *part.mutable_coordinator() = address_of(coordinator());
    return participant.use.holder().propose(std::move(command),
                                            QueueGroups::Target::unsplit(participant.group, known_groups_));
  }

  void note_staged(Participant& participant, const proto::Outcome& outcome) {
    participant.has_parts = true;
    const std::vector<size_t> publications = std::exchange(participant.publications, {});
    for (size_t step = 0; step < publications.size(); ++step)
      if (!std::ranges::binary_search(outcome.missing_steps(), step)) is_routed_[publications[step]] = true;
  }

  Task<Status> stage_all_but(const Participant* spared) {
    // An inquiry prevents the commit by dropping this holder, which must therefore exist before any part does.
    CO_TRY_STATUS(co_await coordinator().use.holder().await_opening());
    std::vector<InFlight> in_flight;
    for (auto& [group, each] : participants_)
      if (&each != spared && !each.collected.steps().empty())
        in_flight.push_back({.participant = &each, .outcome = stage(each)});
    Status staged;
    for (InFlight& each : in_flight) {
      const Result<proto::Outcome> outcome = co_await std::move(each.outcome);
      if (outcome)
        note_staged(*each.participant, *outcome);
      else if (!broker_.context.defects.has(defect::commit_despite_refusal))
        staged = fail(outcome.error());
    }
    co_return staged;
  }

  Task<Result<proto::Outcome>> stage_last_part() {
    Participant& decider = coordinator();
    decider.collected.set_commits(true);
    for (const auto& [group, each] : participants_)
      if (&each != &decider) *decider.collected.add_others() = address_of(each);
    return stage(decider);
  }

  Task<Status> decide() {
    Participant& decider = coordinator();
    Result<proto::Outcome> outcome = co_await stage_last_part();
    while (outcome && outcome->commit_waits()) {
      note_staged(decider, *outcome);
      co_await sleep_for(held_commit_pause);
      outcome = co_await stage_last_part();
    }
    if (outcome) {
      note_staged(decider, *outcome);
      decider.has_parts = outcome->has_parts_left();
      co_return Status();
    }
    const ErrorCode code = outcome.error().code;
    if (code == ErrorCode::too_large || code == ErrorCode::not_found || code == ErrorCode::wrong_epoch)
      co_return fail(outcome.error());
    // The decision is unknown. Lost holders neither abort nor requeue, and their groups ask the coordinator.
    const Error unknown{ErrorCode::closed, words_for_client(outcome.error())};
    for (const auto& [group, each] : participants_) each.use.holder().lose(unknown);
    co_return fail(unknown);
  }

  /// The coordinator tells the groups of a commit too, but the client must find its effects once it is answered.
  Task<Status> conclude(proto::StagedTransaction::Decision decision) {
    proto::Command command;
    command.mutable_conclude()->set_transaction(id_);
    command.mutable_conclude()->set_decision(decision);
    Status concluded;
    while (true) {
      std::vector<InFlight> in_flight;
      for (auto& [group, each] : participants_)
        if (each.has_parts)
          in_flight.push_back({.participant = &each, .outcome = each.use.holder().propose(command, group)});
      if (in_flight.empty()) co_return concluded;
      for (InFlight& each : in_flight) {
        const Result<proto::Outcome> outcome = co_await std::move(each.outcome);
        each.participant->has_parts = outcome && outcome->has_parts_left();
        if (!outcome) concluded = fail(ErrorCode::closed, "{}", words_for_client(outcome.error()));
      }
    }
  }

  /// Those of parts that were refused or never staged. The group of a lost holder does it itself.
  Task<void> discard_large_bodies() {
    for (const auto& [group, each] : participants_) {
      for (const uint64_t id : each.large_bodies) {
        proto::Command command;
        command.set_discard_body(id);
        (void)co_await each.use.holder().propose(std::move(command));
      }
    }
  }

  Broker& broker_;
  Session& session_;
  const TransactionContent content_;
  const bool knows_local_queues_;
  const uint64_t id_;
  const uint32_t known_groups_ = broker_.groups.count();
  std::vector<bool> is_routed_;
  std::map<uint32_t, Participant> participants_;  // by group
  Participant* coordinator_ = nullptr;            // fixed by the first part that is staged
  size_t collected_bytes_ = 0;
  std::vector<std::pair<Bytes, BytesView>> replies_;  // addresses of DirectReplies, and their messages
};

Task<Result<std::vector<bool>>> commit_despite_splits(ClientLink& link, const TransactionContent& content,
                                                      bool knows_local_queues) {
  constexpr Duration split_pause = 50ms;
  const Instant deadline = link.broker.context.executor.now() + request_limit;
  while (true) {
    const uint32_t known_groups = link.broker.groups.count();
    Result<std::vector<bool>> is_routed = co_await Commit(link, content, knows_local_queues).run();
    if (is_routed || is_routed.error().code != ErrorCode::wrong_epoch) co_return is_routed;
    if (link.broker.groups.count() > known_groups) continue;
    if (link.broker.context.executor.now() >= deadline) co_return is_routed;
    co_await sleep_for(split_pause);
  }
}

/// A single settlement is atomic without staging.
Task<Status> settle_directly(ClientLink& link, std::span<const Settlement> settlements) {
  Sender& sender = link.session.sender();
  for (const Settlement& each : settlements) sender.settle(*each.delivery.holder, each.delivery.number, each.kind);
  if (link.broker.context.defects.has(defect::answer_before_settling)) co_return Status();
  co_return co_await sender.drain();
}

}  // namespace

Task<Result<std::vector<bool>>> commit_transaction(ClientLink& link, TransactionContent content) {
  if (content.publications.empty() && content.settlements.size() <= 1) {
    CO_TRY_STATUS(co_await settle_directly(link, content.settlements));
    co_return std::vector<bool>();
  }
  link.session.sender().flush();  // the client's earlier commands come first
  Result<std::vector<bool>> is_routed = co_await commit_despite_splits(link, content, /*knows_local_queues=*/false);
  if (!is_routed && is_routed.error().code == ErrorCode::not_found) {
    // The queue may be a local one that another node has declared a moment ago.
    CO_TRY_STATUS(co_await link.broker.exchanges.refresh());
    is_routed = co_await commit_despite_splits(link, content, /*knows_local_queues=*/true);
  }
  CO_TRY_STATUS(co_await link.session.sender().drain());
  co_return is_routed;
}

}  // namespace asterism::queues
