#include "services/log/kafka/fetch_sessions.h"

#include <algorithm>

namespace asterism::kafka {

namespace {

constexpr int32_t first_epoch = 0, last_epoch = -1;  // that begin and end a session

size_t count(const std::vector<FetchRequest::Topic>& topics) {
  size_t count = 0;
  for (const auto& topic : topics) count += topic.partitions.size();
  return count;
}

}  // namespace

void FetchSessions::end(int32_t id) {
  const auto gone = sessions_.extract(id);
  if (!gone.empty()) partitions_ -= gone.mapped().partitions.size();
}

bool FetchSessions::make_room(Instant now, size_t partitions) {
  const auto full = [&] { return sessions_.size() >= sessions_max || partitions_ + partitions > partitions_max; };
  while (full() && !sessions_.empty()) {
    const auto oldest = std::ranges::min_element(sessions_, {}, [](const auto& entry) { return entry.second.used; });
    if (oldest->second.used + idle_limit > now) return false;
    end(oldest->first);
  }
  return !full();
}

void FetchSessions::add(Session& session, const std::vector<FetchRequest::Topic>& topics) {
  partitions_ -= session.partitions.size();
  for (const auto& topic : topics)
    for (const auto& each : topic.partitions) session.partitions[{topic.name, topic.id, each.partition}].asked = each;
  partitions_ += session.partitions.size();
}

std::vector<FetchRequest::Topic> FetchSessions::all(const Session& session) {
  std::vector<FetchRequest::Topic> topics;
  const auto add = [&](const auto& entry) {
    const auto& [name, id, index] = entry.first;
    if (topics.empty() || topics.back().name != name || topics.back().id != id) topics.push_back({name, id, {}});
    topics.back().partitions.push_back(entry.second.asked);
  };
  const auto next = session.partitions.upper_bound(session.served_last);
  std::for_each(next, session.partitions.end(), add);
  std::for_each(session.partitions.begin(), next, add);
  return topics;
}

Error FetchSessions::open(Instant now, int32_t new_id, FetchRequest& request) {
  if (request.session_epoch == first_epoch || request.session_epoch == last_epoch) {
    end(request.session_id);
    request.session_id = 0;
    if (request.session_epoch == last_epoch || request.topics.empty() || !make_room(now, count(request.topics)))
      return Error::none;
    request.session_id = new_id;
    Session& session = sessions_[new_id];
    session.used = now;
    add(session, request.topics);
    return Error::none;
  }
  const auto found = sessions_.find(request.session_id);
  if (found == sessions_.end()) return Error::fetch_session_id_not_found;
  Session& session = found->second;
  if (request.session_epoch != session.next_epoch) return Error::invalid_fetch_session_epoch;
  session.next_epoch = session.next_epoch == INT32_MAX ? 1 : session.next_epoch + 1;
  session.used = now;
  for (const auto& topic : request.forgotten)
    for (int32_t index : topic.partitions) partitions_ -= session.partitions.erase({topic.name, topic.id, index});
  add(session, request.topics);
  request.topics = all(session);
  // The client names everything again, and gets no session any more.
  if (partitions_ <= partitions_max) return Error::none;
  end(request.session_id);
  return Error::fetch_session_id_not_found;
}

void FetchSessions::close(const FetchRequest& request, FetchResponse& response) {
  response.session_id = request.session_id;
  const auto found = sessions_.find(request.session_id);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  for (auto& topic : response.topics) {
    std::erase_if(topic.partitions, [&](const FetchResponse::Partition& result) {
      const Place place{topic.name, topic.id, result.index};
      const auto known = session.partitions.find(place);
      if (known == session.partitions.end()) return false;
      Partition& partition = known->second;
      const bool has_records = result.records.size() > 0;
      if (has_records) session.served_last = place;
      const bool same = result.error == Error::none && !has_records && result.preferred_read_replica < 0 &&
                        partition.high_watermark == result.high_watermark &&
                        partition.log_start_offset == result.log_start_offset;
      partition.high_watermark = result.high_watermark;
      partition.log_start_offset = result.log_start_offset;
      return same && request.session_epoch != first_epoch;
    });
  }
  std::erase_if(response.topics, [](const auto& topic) { return topic.partitions.empty(); });
}

}  // namespace asterism::kafka
