#include "simulator/backup_load.h"

#include <ranges>

#include "front/service/request_parts.h"
#include "node/backups.h"
#include "simulator/node_call.h"

namespace asterism::simulation {

namespace {

constexpr Duration backup_call_patience = 8s, backup_retry_pause = 500ms;
constexpr const char* simulated_restore_id = "simulated";

class BackupLoad final : public Workload {
 public:
  BackupLoad(SimulatedCluster& cluster, Verdict& verdict, RestorePlan plan)
      : Workload(cluster, verdict, 131), nodes_(cluster), plan_(std::move(plan)) {}

  std::string describe() const override { return fmt::format("a restore of {}", fmt::join(plan_.services, " and ")); }
  void start() override { add_client(0, operate()); }

  Task<void> final_check() override {
    node_ = cluster_.some_node(random_);
    auto cluster = co_await ask({{"do", "services"}});
    if (!cluster) co_return verdict_.fail("the restores cannot be listed: " + cluster.error().message);
    if (!cluster->head["restores"].as_object().empty()) verdict_.fail("a restore that has ended is still recorded");
  }

 private:
  struct Part {
    std::string name, home;
    Bytes records{};
  };
  struct SavedService {
    std::string name;
    std::vector<Part> parts{};
  };

  Task<void> operate() {
    const Instant stop_at = cluster_.simulation().now() + plan_.stop_after;
    co_await insist("a list of services", [this] { return list_services(); });
    for (SavedService& service : services_ | std::views::reverse) {
      node_ = cluster_.some_node(random_);
      if (cluster_.simulation().now() < stop_at) (void)co_await save(service);
    }
    co_await sleep_for(std::max(stop_at - cluster_.simulation().now(), Duration{0}));

    for (Workload* workload : plan_.workloads) workload->stop();
    while (!std::ranges::all_of(plan_.workloads, &Workload::ended)) co_await sleep_for(backup_retry_pause);
    std::erase_if(services_, [&](const SavedService& each) { return !plan_.services.contains(each.name); });
    for (SavedService& service : services_ | std::views::reverse)
      co_await insist("the backup of " + service.name, [&] { return save(service); });
    co_await insist("the restore", [this] { return resume_restore(); });
  }

  /// Runs the command through any node until it succeeds. The run's own limit ends one that never does.
  Task<void> insist(std::string what, std::function<Task<Status>()> command) {
    while (!verdict_.failed()) {
      node_ = cluster_.some_node(random_);
      const Status done = co_await command();
      cluster_.simulation().tell(
          sim::Simulation::no_machine,
          fmt::format("{} through n{} {}", what, node_ + 1, done ? "has ended" : "fails: " + done.error().message));
      if (done) co_return;
      co_await sleep_for(backup_retry_pause);
    }
  }

  Task<Result<BackupMessage>> ask(boost::json::object head, Bytes payload = {}) {
    const BackupMessage request{.head = std::move(head), .payload = std::move(payload)};
    const auto pass_on = [request](Node& node, NodeProcess&, Instant) { return node.backups().call(request); };
    CO_TRY(Bytes answer, co_await call_node<Bytes>(nodes_, node_, backup_call_patience, pass_on));
    ++operations_;
    co_return BackupMessage::decode(std::move(answer));
  }

  Task<Status> list_services() {
    CO_TRY(BackupMessage cluster, co_await ask({{"do", "services"}}));
    const boost::json::array& last = cluster.head["last"].as_array();
    for (const bool is_last : {false, true})
      for (const boost::json::value& name : cluster.head["services"].as_array())
        if ((std::ranges::count(last, name) > 0) == is_last) services_.push_back({std::string(name.as_string())});
    co_return Status();
  }

  Task<Status> save(SavedService& service) {
    service.parts.clear();
    CO_TRY(BackupMessage planned, co_await ask({{"do", "plan"}, {"service", service.name}}));
    CO_TRY_STATUS(check_whole(planned));
    for (const boost::json::value& each : planned.head["parts"].as_array()) {
      Part part{.name = exact_text_member(each.as_object(), "name"),
                .home = exact_text_member(each.as_object(), "home")};
      const int64_t node = integer_member(each.as_object(), "node");
      if (node != 0) CO_TRY_STATUS(co_await save_part(service.name, node, part));
      if (!part.records.empty()) service.parts.push_back(std::move(part));
    }
    co_return Status();
  }

  static Status check_whole(BackupMessage& answer) {
    const boost::json::array& lacking = answer.head["lacking"].as_array();
    if (lacking.empty()) return {};
    return fail(ErrorCode::unavailable, "it lacks {}", boost::json::serialize(lacking));
  }

  Task<Status> save_part(std::string service, int64_t node, Part& part) {
    CO_TRY(BackupMessage session,
           co_await ask({{"do", "save"}, {"node", node}, {"service", service}, {"part", part.name}}));
    session.head["do"] = "read";
    while (true) {
      CO_TRY(BackupMessage answer, co_await ask(session.head));
      CO_TRY_STATUS(check_whole(answer));
      part.records += answer.payload;
      if (answer.head["ended"] == true) co_return Status();
      boost::json::array& wanted = session.head["wanted"].emplace_array();
      while (wanted.size() < answer.head["chunks"].as_array().size()) wanted.emplace_back(wanted.size());
    }
  }

  /// Goes on with the first service that is not finished.
  Task<Status> resume_restore() {
    if (!nodes_.all_serving()) co_return fail(ErrorCode::unavailable, "a node is down");
    std::string attempt;
    if (finished_ < services_.size()) {
      CO_TRY(const BackupMessage begun,
             co_await ask({{"do", "begin"}, {"restore", simulated_restore_id}, {"progress", nullptr}}));
      attempt = exact_text_member(begun.head, "attempt");
    }
    for (; finished_ < services_.size(); ++finished_) {
      for (const Part& part : services_[finished_].parts | std::views::reverse) {
        CO_TRY(BackupMessage session, co_await ask({{"do", "restore"},
                                                    {"service", services_[finished_].name},
                                                    {"part", part.name},
                                                    {"home", part.home},
                                                    {"replace", true},
                                                    {"restore", simulated_restore_id},
                                                    {"attempt", attempt}}));
        CO_TRY_STATUS(co_await write(std::move(session.head), part.records));
      }
    }
    CO_TRY(BackupMessage ending, co_await ask({{"do", "end"}, {"restore", simulated_restore_id}}));
    co_return co_await write(std::move(ending.head), {});
  }

  /// Sends the records in a few pieces, and waits for the session's end.
  Task<Status> write(boost::json::object session, BytesView rest) {
    session["do"] = "write";
    while (true) {
      const size_t wanted = random_.chance(0.5) ? rest.size() : random_.below(rest.size() + 1);
      const BytesView piece = rest.substr(0, std::min(wanted, Backups::write_bytes_max));
      session["last"] = piece.size() == rest.size();
      CO_TRY(BackupMessage answer, co_await ask(session, Bytes(piece)));
      if (answer.head["ended"] == true) co_return Status();
      if (answer.head["taken"] == true) rest.remove_prefix(piece.size());
      if (interruptions_left_ == 0 || !random_.chance(0.3)) continue;
      --interruptions_left_;
      co_return fail(ErrorCode::closed, "the operator interrupts it");
    }
  }

  SimulatedCluster& nodes_;
  const RestorePlan plan_;
  size_t node_ = 0;                     // that the present command asks
  std::vector<SavedService> services_;  // in the order of restoring
  size_t finished_ = 0;                 // of those
  int interruptions_left_ = 2;
};

}  // namespace

std::unique_ptr<Workload> make_backup_load(SimulatedCluster& cluster, Verdict& verdict, RestorePlan plan) {
  return std::make_unique<BackupLoad>(cluster, verdict, std::move(plan));
}

}  // namespace asterism::simulation
