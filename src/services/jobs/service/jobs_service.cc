#include "services/jobs/service/jobs_service.h"

#include "engine/base/parse_proto.h"
#include "services/jobs/coordinator.h"
#include "services/jobs/records/defects.h"
#include "services/jobs/runner.h"
#include "services/jobs/schedule_keeper.h"
#include "services/jobs/service/job_report.h"
#include "services/jobs/service/job_routes.h"
#include "services/jobs/service/schedule_backup.h"
#include "services/jobs/simulation/workload.h"

namespace asterism::jobs {
namespace {

void add_file_uses(const std::string& role, const Spec& spec, std::vector<FileUse>& uses) {
  for (const Place& input : spec.inputs)
    if (input.kind == Place::Kind::files) uses.push_back(FileUse::of_pattern(role, input.name));
  for (const ShippedFile& file : spec.files)
    if (!file.stored.empty()) uses.push_back({role, file.stored});
  if (spec.output.kind != Place::Kind::files) return;
  const std::string& output = spec.output.name;
  uses.push_back({role, output});
  // A job stages its result beside the output.
  uses.push_back({role, output.substr(0, output.rfind('/')) + "/_temporary-job-", true});
}

class JobsService final : public Service {
 public:
  explicit JobsService(ServiceContext context) : context_(std::move(context)) {}

  Status listen(std::string_view, const Address&) override { return {}; }
  void start() override { runner_.start(); }
  void stop() override { runner_.stop(); }
  void report(MetricsPage& page) const override { runner_.report(page); }
  Task<Result<Holdings>> holdings(Instant) override {
    std::vector<proto::Job> jobs;
    if (group_.exists()) {
      CO_TRY(jobs, co_await group_.jobs());
    }
    const auto running = static_cast<uint64_t>(std::ranges::count(jobs, proto::Job::RUNNING, &proto::Job::state));
    co_return Holdings{.counts = {{"running_jobs", running}, {"ended_jobs", jobs.size() - running}}};
  }
  Task<Result<std::vector<FileUse>>> file_uses(Instant) override {
    std::vector<FileUse> uses;
    if (!group_.exists()) co_return uses;
    CO_TRY(const auto schedules, co_await group_.schedules());
    for (const proto::Schedule& schedule : schedules) {
      if (schedule.stopped()) continue;
      CO_TRY(const Bytes stored, co_await group_.ask(JobGroup::Question::whole_schedule, schedule.id()));
      proto::Change whole;
      CO_TRY_STATUS(parse_into(stored, whole));
      for (const proto::Submission& step : whole.steps()) {
        const auto& arguments = step.job().arguments();
        if (const Result<Spec> spec = parse_spec({arguments.begin(), arguments.end()}, schedule.owner()))
          add_file_uses(schedule.user(), *spec, uses);
      }
    }
    co_return uses;
  }
  std::vector<ServiceRoute> routes() override { return routes_.routes(); }
  ServiceBackup* backup() override { return &backup_; }
  Task<std::vector<std::string>> verify(Instant deadline) override { return group_.verify(deadline); }
  std::map<std::string, std::string> scope_names() const override { return {{"jobs/", "the table of jobs"}}; }

 private:
  ServiceContext context_;
  JobGroup group_{context_,
                  [this](JobTable& table, JobGroup::Question question, uint64_t id) {
                    return answer_question(context_, table, coordinator_.reports(), question, id);
                  },
                  [this] {
                    coordinator_.wake();
                    keeper_.wake();
                  }};
  Coordinator coordinator_{context_, group_};
  ScheduleKeeper keeper_{context_, group_};
  Runner runner_{context_, group_};
  JobRoutes routes_{context_, group_};
  ScheduleBackup backup_{context_, group_};
};

}  // namespace

ServiceDescriptor describe_jobs() {
  return {
      .name = "jobs",
      .settings = {&job_slots},
      .data_folder = "jobs",
      .backup = {.left_out_because = "a job cannot go on in another cluster; its output and its schedule are saved"},
      .memory_share = 28,
      .defects = defect::of_jobs,
      .make = make_service<JobsService>,
      .make_workload = make_job_workload};
}

}  // namespace asterism::jobs
