#include "services/queues/broker/letter_forwarder.h"

#include "services/queues/broker/dead_letter_route.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

/// A round looks at no more letters of its queue. If all of them must wait, so do the later ones.
constexpr size_t round_letters_max = 256;
/// The pause behind a round that has forwarded nothing doubles from the first to the second.
constexpr Duration letters_pause_least = 50ms, letters_pause_most = 1s;
/// With more queues the longest pause grows, so that the node's work for waiting letters stays the same.
constexpr size_t keepers_at_full_pace = 16;
constexpr Duration letters_warning_every = 1min;

}  // namespace

/// Forwards the first letters of one queue, as far as their targets have room.
class LetterForwarder::Round {
 public:
  Round(const LetterForwarder& forwarder, Keeper keeper)
      : member_(forwarder.member_), groups_(forwarder.groups_), exchanges_(forwarder.exchanges_), keeper_(keeper) {}

  /// Errors: unavailable, with the reason, if no letter could go on; those of QueueGroups.
  Task<Status> run() {
    CO_TRY_STATUS(co_await exchanges_.refresh());
    co_await member_.local_groups.between_entries(groups_.id(keeper_.group));
    CO_TRY(const std::vector<Letter> letters, read_letters());
    for (const Letter& letter : letters) co_await plan(letter);
    if (planned_.commands.empty()) co_return obstacle_;
    std::vector<Task<Result<proto::Outcome>>> steps;
    for (const proto::Command& command : planned_.commands) steps.push_back(groups_.propose(keeper_.group, command));
    for (auto& step : steps) CO_TRY_STATUS(co_await std::move(step));
    co_return Status();
  }

 private:
  struct Letter {
    Bytes key;
    proto::Errand errand;
    DeadLetterRoute route;
  };

  Result<std::vector<Letter>> read_letters() const {
    std::vector<Letter> letters;
    const Records* records = groups_.replica(keeper_.group);
    if (records == nullptr || !records->letter_keepers().contains(keeper_.queue)) return letters;
    TRY(const proto::QueueInfo queue, records->describe(keeper_.queue));
    const Bytes prefix = key::extras(keeper_.queue, queue.state().generation()) + key::kept_letter;
    TRY(const auto pairs, records->first_pairs(prefix, "", round_letters_max));
    size_t bytes = 0, copies = 0;
    for (const auto& [at, value] : pairs) {
      if (bytes >= ForwardingRound::bytes_wanted || copies >= ForwardingRound::commands_max) break;
      TRY(auto errand, parsed<proto::Errand>(value));
      address_dead_letter(queue.definition().policy(), errand);
      TRY(auto route, DeadLetterRoute::of(exchanges_.topology(), *records, errand));
      bytes += route.bytes();
      copies += route.targets().size();
      letters.push_back({.key = at, .errand = std::move(errand), .route = std::move(route)});
    }
    return letters;
  }

  /// A letter leaves its queue when one target at least has it, and no other that exists lacks it.
  Task<void> plan(const Letter& letter) {
    Bytes forwarded_to = letter.errand.forwarded_to();
    for (const auto& [name, id] : letter.route.targets()) {
      if (planned_.is_full()) co_return;
      const proto::QueueName target = queue_name(letter.errand.queue().vhost(), name, id);
      const Status room = co_await take_room(target, letter.errand.body_bytes());
      if (!room && room.error().code == ErrorCode::not_found) continue;
      if (!room) co_return note_obstacle(letter, fmt::format("queue {:?}: {}", name, room.error().message));
      proto::Command::Forward& step = add_step(letter, std::exchange(forwarded_to, name));
      letter.route.aim(step, target);
      step.set_may_park(true);
      step.set_group(groups_.group_of(target));
      planned_.bytes += letter.route.bytes();
    }
    if (forwarded_to.empty())
      co_return note_obstacle(letter, fmt::format("exchange {:?} routes them to no queue", letter.errand.exchange()));
    add_step(letter, forwarded_to);
  }

  proto::Command::Forward& add_step(const Letter& letter, const Bytes& forwarded_to) {
    proto::Command::Forward& step = *planned_.commands.emplace_back().mutable_forward();
    step.set_keeper(keeper_.queue);
    step.set_kept_at(letter.key);
    step.set_forwarded_to(forwarded_to);
    return step;
  }

  /// Counts the letter into what is known of the target. After an error the target takes no later letter of the round,
  /// so it gets them in their order.
  Task<Status> take_room(proto::QueueName target, uint64_t body_bytes) {
    if (!targets_.contains(target.name())) {
      Result<proto::QueueInfo> found = co_await look_at(target);
      targets_.emplace(target.name(), std::move(found));
    }
    Result<proto::QueueInfo>& known = targets_.at(target.name());
    if (known && !has_room_for(*known, 1, body_bytes)) known = fail(ErrorCode::too_large, "it has its maximal length");
    if (!known) co_return fail(known.error());
    proto::QueueState& state = *known->mutable_state();
    state.set_ready(state.ready() + 1);
    state.set_ready_bytes(state.ready_bytes() + body_bytes);
    co_return Status();
  }

  Task<Result<proto::QueueInfo>> look_at(proto::QueueName target) {
    // The letters of earlier rounds must count in the target's length.
    CO_TRY_STATUS(co_await groups_.await_dead_letters(keeper_.group, groups_.group_of(target)));
    CO_TRY(proto::QueueInfo info, co_await groups_.describe(std::move(target)));
    // Otherwise two queues that are each other's targets could wait for each other for ever.
    info.mutable_state()->clear_kept_letters();
    info.mutable_state()->clear_kept_letter_bytes();
    co_return info;
  }

  void note_obstacle(const Letter& letter, std::string_view why) {
    if (!obstacle_) return;  // that of the oldest letter is told
    const proto::QueueName& queue = letter.errand.queue();
    obstacle_ =
        fail(ErrorCode::unavailable, "queue {:?} in vhost {:?} keeps them: {}", queue.name(), queue.vhost(), why);
  }

  Member& member_;
  QueueGroups& groups_;
  Exchanges& exchanges_;
  const Keeper keeper_;
  std::map<Bytes, Result<proto::QueueInfo>> targets_;  // by name, with the letters that are planned for them
  ForwardingRound planned_;
  Status obstacle_;
};

LetterForwarder::LetterForwarder(Member& member, QueueGroups& groups, Exchanges& exchanges)
    : member_(member), groups_(groups), exchanges_(exchanges), tasks_(member.ports.executor) {
  tasks_.spawn(watch());
}

Task<void> LetterForwarder::watch() {
  while (true) {
    std::vector<Keeper> added;
    for (const uint32_t group : groups_.known()) {
      const Records* records = groups_.replica(group);
      if (records == nullptr) continue;
      for (const uint64_t queue : records->letter_keepers())
        if (forwarding_.insert({.group = group, .queue = queue}).second)
          added.push_back({.group = group, .queue = queue});
    }
    for (const Keeper keeper : added) tasks_.spawn(forward_all(keeper));
    co_await groups_.caretaker_news().wait();
  }
}

bool LetterForwarder::has_letters(Keeper keeper) const {
  const Records* records = groups_.replica(keeper.group);
  return records != nullptr && records->letter_keepers().contains(keeper.queue);
}

Task<void> LetterForwarder::forward_all(Keeper keeper) {
  Duration pause = letters_pause_least;
  while (has_letters(keeper)) {
    if (groups_.may_forward(keeper.group)) {
      Round round(*this, keeper);
      const Status forwarded = co_await round.run();
      if (forwarded) {
        pause = letters_pause_least;
        continue;
      }
      // An earlier leader, or a purge, has dealt with the letter.
      const bool is_outdated = forwarded.error().code == ErrorCode::wrong_epoch;
      if (pause >= letters_pause_most && !is_outdated) warn(forwarded.error());
    }
    co_await sleep_for(pause);
    const auto crowding = static_cast<int64_t>(1 + forwarding_.size() / keepers_at_full_pace);
    pause = std::min<Duration>(2 * pause, letters_pause_most * crowding);
  }
  forwarding_.erase(keeper);
}

void LetterForwarder::warn(const Error& obstacle) {
  const Instant now = tasks_.executor().now();
  if (warned_at_ && now - *warned_at_ < letters_warning_every) return;
  warned_at_ = now;
  member_.options.log.warning("dead letters wait: {}", obstacle.message);
}

}  // namespace asterism::queues
