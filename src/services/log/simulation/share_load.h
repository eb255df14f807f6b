// A share group in the simulator. Its members accept, reject, release, renew and abandon records. No record may come
// again once it is done, nor twice with one delivery count, nor beyond the limit; and none may be left out.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/simulation/session.h"

namespace asterism::simulation {

class ShareLoad : public Workload {
 public:
  ShareLoad(ClientView& cluster, Verdict& verdict);
  std::string describe() const override;

  Task<void> set_up() override;
  void start() override;
  Task<void> final_check() override;

 private:
  static constexpr size_t partitions = 2, members = 4;

  /// Of one offset.
  struct Fate {
    bool is_produced = false;  // its producer was told so
    std::set<int16_t> deliveries;
    bool may_be_done = false;        // a member has sent `accept` or `reject`
    std::optional<Instant> done_at;  // when a member was told that this has succeeded
  };
  /// It fetches one partition.
  struct Member {
    KafkaSession& session;
    size_t client = 0;  // its machine
    std::string id;
    size_t partition = 0;
    bool accepts_all = false;
    int32_t epoch = 0, session_epoch = 0;
    Instant heartbeat_at{};
    size_t leader = 0;  // of its session
    std::vector<int64_t> held{};
  };

  Instant now() const { return cluster_.simulation().now(); }
  Task<void> configure(KafkaSession& session);
  Task<void> find_leaders(KafkaSession& session);
  Task<void> produce(size_t partition);
  Task<void> consume(size_t number);
  Task<void> step(Member& member);
  Task<void> heartbeat(Member& member);
  kafka::ShareSessionRequest decide(Member& member);
  Task<bool> acknowledge(Member& member, kafka::ShareSessionRequest asked);
  Task<bool> fetch(Member& member, kafka::ShareSessionRequest asked);
  void confirm(const Member& member, const kafka::ShareSessionRequest& asked);
  void take(Member& member, const kafka::ShareFetchResponse::Partition& answered, Instant asked_at);
  Task<bool> is_drained(KafkaSession& session);

  const int16_t deliveries_max_;
  bool is_configured_ = false;
  kafka::Uuid topic_id_;
  std::array<size_t, partitions> leaders_{};
  std::array<std::map<int64_t, Fate>, partitions> fates_;
};

}  // namespace asterism::simulation
