// Requests of share groups' members to the leaders of partitions: they fetch records, and acknowledge them.
#include <algorithm>
#include <ranges>

#include "engine/runtime/in_parallel.h"
#include "engine/runtime/timeout.h"
#include "services/log/defects.h"
#include "services/log/kafka/error_codes.h"
#include "services/log/kafka/led_partition.h"
#include "services/log/kafka/poll.h"

namespace asterism::kafka {

namespace {

constexpr Duration share_store_limit = 5s;
/// A fetch that waits looks so often for locks that have expired.
constexpr Duration share_poll = 1s;
/// Between these, an answer takes half of the memory that the other connections leave.
constexpr uint64_t share_bytes_least = 1 << 20, share_bytes_most = 8 << 20;

using Session = std::shared_ptr<log::ShareSession>;

/// One request's work with the partitions of its session.
class ShareRound {
 public:
  /// Of a partition about which there is something to say.
  struct Part {
    std::shared_ptr<log::LedShare> share;
    std::optional<log::LedShare::Ticket> acknowledged, acquired;  // that are not known to be stored
    ShareFetchResponse::Partition answer;
  };

  /// The arguments must outlive it.
  ShareRound(log::PartitionedLog& log, const Client& client, log::ShareSession& session, const std::string& group)
      : log_(log),
        client_(client),
        session_(session),
        settings_(log::ShareSettings::of(log.topics().settings_of_group(group))) {}

  int32_t lock_ms() const { return static_cast<int32_t>(settings_.lock / 1ms); }
  std::map<log::GroupPartition, Part>& parts() { return parts_; }

  /// In memory.
  Task<void> acknowledge(const ShareSessionRequest& request) {
    Slicer slicer;
    for (const auto& topic : request.topics)
      for (const auto& each : topic.partitions) {
        if (each.acknowledged.empty()) continue;
        const log::GroupPartition place{topic.id, each.index};
        Part& part = parts_[place];
        if (const Error error = acknowledge(place, each.acknowledged, part); error != Error::none)
          part.answer.acknowledge_error = error;
        co_await slicer.after_call();
      }
  }

  /// Locks records in memory, and has `poll` watch the partitions. Returns their bytes.
  Task<uint64_t> acquire(const ShareFetchRequest& request, uint64_t max_bytes, Poll& poll) {
    const std::vector<Led> leds = co_await prepare(poll);
    int64_t records_left = request.max_records;
    uint64_t bytes = 0;
    Slicer slicer;
    for (const Led& led : leds) {
      co_await slicer.after_call();
      if (records_left <= 0 || (bytes > 0 && bytes >= max_bytes) || session_.is_closed()) break;
      if (!led.share->is_prepared(*led.partition)) continue;
      log::SharePartition::Taking taking{.holder = session_.holder(),
                                         .until = {},
                                         .records_left = records_left,
                                         .whole_batches = request.acquire_mode != request.record_limit};
      log::Partition::Fetched fetched;
      const log::LedShare::Ticket before = led.share->ticket();
      const auto got = co_await led.share->acquire(*led.partition, settings_, taking, max_bytes - bytes, fetched);
      if (!got)
        parts_[led.place].answer.error = code_of(led.partition->leads() ? got.error() : log::LogError::not_leader);
      if (session_.is_closed()) led.share->release(session_.holder());
      if (led.share->ticket() == before) continue;
      Part& part = parts_[led.place];
      part.share = led.share;
      // With the earlier tenure, store() fails if the state was replaced meanwhile.
      part.acquired = {.tenure = before.tenure, .changes = led.share->ticket().changes};
      part.answer.acquired = std::move(taking.acquired);
      part.answer.records.shared = std::move(fetched.batches);
      records_left = taking.records_left;
      bytes += fetched.bytes;
    }
    co_return bytes;
  }

  /// Completes when the parts may be told.
  Task<void> store() {
    std::vector<Part*> changed;
    for (auto& [place, part] : parts_)
      if (part.acknowledged || part.acquired) changed.push_back(&part);
    const Instant deadline = log_.context().executor.now() + share_store_limit;
    co_await in_parallel(changed.size(), log::shares_at_once, [&](size_t i) { return store(*changed[i], deadline); });
  }

 private:
  struct Led {
    log::GroupPartition place;
    std::shared_ptr<log::Partition> partition{};
    std::shared_ptr<log::LedShare> share{};  // null where the session does not have the place
  };

  std::expected<Led, Error> find(log::GroupPartition place) {
    const log::Topic* topic = log_.topics().find(place.topic);
    if (topic == nullptr) return std::unexpected(Error::unknown_topic_id);
    Led led{.place = place};
    const Error error = find_led(log_, client_, Permission::read, topic, place.index, no_epoch, led.partition);
    if (error != Error::none) return std::unexpected(error);
    led.share = session_.share(place, led.partition->group());
    return led;
  }

  Error acknowledge(log::GroupPartition place, std::span<const log::AcknowledgedRange> ranges, Part& part) {
    const auto renews = [](const auto& range) {
      return std::ranges::count(range.kinds, log::Acknowledgement::renew) > 0;
    };
    if (!settings_.renews && std::ranges::any_of(ranges, renews)) {
      part.answer.acknowledge_error_message = "The group has share.renew.acknowledge.enable=false.";
      return Error::invalid_record_state;
    }
    const auto led = find(place);
    if (!led) return led.error();
    if (!led->share) return Error::invalid_record_state;
    const log::LogError error = led->share->acknowledge(*led->partition, settings_, session_.holder(), ranges);
    if (error != log::LogError::none) return code_of(error);
    // An earlier entry of the request for this partition may be lost with its state.
    if (part.acknowledged && part.acknowledged->tenure != led->share->ticket().tenure)
      return Error::invalid_record_state;
    part.share = led->share;
    part.acknowledged = led->share->ticket();
    return Error::none;
  }

  /// The session's partitions that this node leads.
  Task<std::vector<Led>> prepare(Poll& poll) {
    std::vector<Led> leds, unprepared;
    Slicer slicer;
    for (const log::GroupPartition& place : session_.places_to_fetch()) {
      co_await slicer.after_item();
      auto led = find(place);
      if (!led) parts_[place].answer.error = led.error();
      if (!led || !led->share) continue;
      poll.watch(led->partition);
      if (!led->share->is_prepared(*led->partition)) unprepared.push_back(*led);
      leds.push_back(std::move(*led));
    }
    const Instant deadline = log_.context().executor.now() + share_store_limit;
    co_await in_parallel(unprepared.size(), log::shares_at_once,
                         [&](size_t i) { return prepare(unprepared[i], deadline); });
    co_return leds;
  }

  /// Other errors pass, and clients would take a coordinator's for fatal: the fetch finds no records.
  Task<void> prepare(const Led& led, Instant deadline) {
    const auto prepared = co_await led.share->prepare(*led.partition, deadline);
    if (prepared || prepared.error() != log::LogError::offset_rejected) co_return;
    ShareFetchResponse::Partition& answer = parts_[led.place].answer;
    set_error(answer, Error::policy_violation,
              "The share group or its coordinator has no room for a further partition.");
  }

  Task<void> store(Part& part, Instant deadline) {
    const Defects& defects = log_.context().defects;
    const auto acknowledged = std::exchange(part.acknowledged, {}), acquired = std::exchange(part.acquired, {});
    if (acknowledged && !defects.has(defect::acknowledge_unstored))
      if (const auto stored = co_await part.share->store(*acknowledged, deadline); !stored)
        part.answer.acknowledge_error = code_of(stored.error());
    if (!acquired || defects.has(defect::deliver_unstored)) co_return;
    const auto stored = co_await part.share->store(*acquired, deadline);
    if (stored) co_return;
    part.answer.error = code_of(stored.error());
    part.answer.acquired.clear();
    part.answer.records.shared.clear();
  }

  log::PartitionedLog& log_;
  const Client& client_;
  log::ShareSession& session_;
  const log::ShareSettings settings_;
  std::map<log::GroupPartition, Part> parts_;
};

std::vector<log::GroupPartition> places_in(const ShareSessionRequest& request) {
  std::vector<log::GroupPartition> places;
  for (const auto& topic : request.topics)
    for (const auto& each : topic.partitions) places.push_back({topic.id, each.index});
  return places;
}

std::vector<log::GroupPartition> forgotten_in(const ShareFetchRequest& request) {
  std::vector<log::GroupPartition> places;
  for (const auto& topic : request.forgotten)
    for (const int32_t index : topic.partitions) places.push_back({topic.id, index});
  return places;
}

size_t count_partitions(const auto& topics) {
  size_t count = 0;
  for (const auto& topic : topics) count += topic.partitions.size();
  return count;
}

/// The session that the request opens, continues or closes.
std::expected<Session, Error> enter_session(log::ShareSessions& sessions, Client& client,
                                            const ShareSessionRequest& request) {
  const std::string group = request.group_id.value_or(""), member = request.member_id.value_or("");
  const bool is_well_formed = !group.empty() && group.size() <= log::Coordinator::id_bytes_max && !member.empty() &&
                              member.size() <= log::ConsumerGroup::id_bytes_max &&
                              count_partitions(request.topics) <= log::ShareSession::places_max;
  if (!is_well_formed) return std::unexpected(Error::invalid_request);
  if (!client.may_in_group(Permission::read, group)) return std::unexpected(Error::group_authorization_failed);
  if (request.session_epoch != request.open_epoch) {
    Session session = sessions.find(group, member);
    if (!session) return std::unexpected(Error::share_session_not_found);
    if (request.session_epoch == request.close_epoch || session->advance(request.session_epoch)) return session;
    return std::unexpected(Error::invalid_share_session_epoch);
  }
  for (const auto& topic : request.topics)
    for (const auto& each : topic.partitions)
      if (!each.acknowledged.empty()) return std::unexpected(Error::invalid_request);
  Session session = sessions.open(group, member);
  std::erase_if(client.share_sessions, [](const Session& each) { return each->is_closed(); });
  if (!session) return std::unexpected(Error::share_session_limit_reached);
  client.share_sessions.push_back(session);
  return session;
}

void close_session(Client& client, const Session& session) {
  session->close();
  std::erase(client.share_sessions, session);
}

template <class Response>
Response refused_session(Error error) {
  Response response;
  response.error = error;
  if (error == Error::share_session_limit_reached)
    response.error_message = "The session has too many partitions, or the node's memory for share groups is used up.";
  return response;
}

bool has_news(const ShareRound::Part& part) {
  return part.answer.error != Error::none || !part.answer.acquired.empty();
}

}  // namespace

Task<ShareFetchResponse> Broker::serve(Client& client, ShareFetchRequest request, int16_t) {
  const bool is_known_mode =
      request.acquire_mode == request.batch_optimized || request.acquire_mode == request.record_limit;
  if (!is_known_mode || count_partitions(request.forgotten) > log::ShareSession::places_max)
    co_return refused_session<ShareFetchResponse>(Error::invalid_request);
  const auto entered = enter_session(shares_, client, request);
  if (!entered) co_return refused_session<ShareFetchResponse>(entered.error());
  const Session& session = *entered;
  const bool closes = request.session_epoch == request.close_epoch;
  if (!closes && !session->add(places_in(request))) {
    close_session(client, session);
    co_return refused_session<ShareFetchResponse>(Error::share_session_limit_reached);
  }
  ShareRound round(log_, client, *session, *request.group_id);
  co_await round.acknowledge(request);
  session->forget(forgotten_in(request));
  // The outcome of acknowledgements does not wait for further records.
  const Duration patience = round.parts().empty() ? std::chrono::milliseconds(request.max_wait_ms) : 0ms;
  const Instant deadline = context().executor.now() + std::clamp<Duration>(patience, 0s, most_timeout);
  const bool fetches = !closes && !request.is_renew_ack && request.max_records > 0;
  MemoryShare::Hold held(&memory_);
  for (Poll poll;;) {
    const uint64_t room = std::clamp(memory_.available() / 2, share_bytes_least, share_bytes_most);
    const uint64_t max_bytes = std::min(room, static_cast<uint64_t>(std::max(request.max_bytes, 0)));
    if (fetches) held.set(co_await round.acquire(request, max_bytes, poll));
    co_await round.store();
    const Instant now = context().executor.now();
    if (!fetches || now >= deadline || session->is_closed()) break;
    if (std::ranges::any_of(round.parts() | std::views::values, has_news)) break;
    (void)co_await with_deadline(std::min(deadline, now + share_poll), poll.wait());
  }
  if (closes) close_session(client, session);
  ShareFetchResponse response;
  response.acquisition_lock_timeout_ms = round.lock_ms();
  for (auto& [place, part] : round.parts()) {
    if (response.topics.empty() || response.topics.back().id != place.topic)
      response.topics.push_back({place.topic, {}});
    part.answer.index = place.index;
    response.topics.back().partitions.push_back(std::move(part.answer));
  }
  co_return response;
}

Task<ShareAcknowledgeResponse> Broker::serve(Client& client, ShareAcknowledgeRequest request, int16_t) {
  if (request.session_epoch == request.open_epoch)
    co_return refused_session<ShareAcknowledgeResponse>(Error::invalid_share_session_epoch);
  const auto entered = enter_session(shares_, client, request);
  if (!entered) co_return refused_session<ShareAcknowledgeResponse>(entered.error());
  ShareRound round(log_, client, **entered, *request.group_id);
  co_await round.acknowledge(request);
  co_await round.store();
  if (request.session_epoch == request.close_epoch) close_session(client, *entered);
  ShareAcknowledgeResponse response;
  response.acquisition_lock_timeout_ms = round.lock_ms();
  for (const auto& topic : request.topics) {
    response.topics.push_back({topic.id, {}});
    for (const auto& each : topic.partitions) {
      const ShareFetchResponse::Partition& answer = round.parts()[{topic.id, each.index}].answer;
      response.topics.back().partitions.push_back(
          {each.index, answer.acknowledge_error, answer.acknowledge_error_message});
    }
  }
  co_return response;
}

}  // namespace asterism::kafka
