// Sessions of Fetch (KIP-227): a client names its partitions once, then only what changed, and hears only what changed.
// Pure.
#pragma once

#include <map>
#include <tuple>

#include "engine/base/time.h"
#include "services/log/kafka/messages/all.h"

namespace asterism::kafka {

class FetchSessions {
 public:
  /// Clients beyond these bounds go on without a session.
  static constexpr size_t sessions_max = 1'000;
  static constexpr size_t partitions_max = 100'000;  // of all sessions together
  /// A session that was not used for so long gives way to a new one.
  static constexpr Duration idle_limit = std::chrono::minutes(2);

  /// Makes the request name all partitions of its session, and its session id that of the answer: 0 where there is no
  /// session. `new_id` is above 0 and random, so that no client uses a session from before a restart. Errors:
  /// fetch_session_id_not_found, invalid_fetch_session_epoch.
  Error open(Instant now, int32_t new_id, FetchRequest& request);
  /// Leaves out of the answer what the client knows.
  void close(const FetchRequest& request, FetchResponse& response);

  size_t partitions() const { return partitions_; }

 private:
  using Place = std::tuple<std::string, Uuid, int32_t>;
  struct Partition {
    FetchRequest::Partition asked;
    int64_t high_watermark = -1, log_start_offset = -1;  // as the client heard them
  };
  struct Session {
    int32_t next_epoch = 1;
    Instant used;
    std::map<Place, Partition> partitions;
    Place served_last;  // with records: the next answer begins behind it, so that all get their turn
  };

  void end(int32_t id);
  bool make_room(Instant now, size_t partitions);
  void add(Session& session, const std::vector<FetchRequest::Topic>& topics);
  static std::vector<FetchRequest::Topic> all(const Session& session);

  std::map<int32_t, Session> sessions_;
  size_t partitions_ = 0;
};

}  // namespace asterism::kafka
