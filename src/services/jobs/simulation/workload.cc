#include "services/jobs/simulation/workload.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "front/http/http_client.h"
#include "front/simulation/workload.h"
#include "services/jobs/records/job_table.h"
#include "services/jobs/records/lines.h"

namespace asterism::jobs {
namespace {

namespace json = boost::json;

class JobWorkload final : public simulation::Workload {
 public:
  JobWorkload(simulation::ClientView& cluster, simulation::Verdict& verdict, Random& plan)
      : Workload(cluster, verdict, 41), submitters_(2 + plan.below(2)) {}

  std::string describe() const override { return fmt::format("jobs of {} clients", submitters_); }

  Task<void> set_up() override {
    for (int file = 0; file < 3; ++file) {
      Bytes text;
      for (int line = 0; line < 80; ++line) {
        const auto first = random_.below(60), second = random_.below(200);
        lines_.push_back(fmt::format("w{} w{}", first, second));
        text += lines_.back() + (file == 1 ? "\r\n" : "\n");
      }
      const std::string target = fmt::format("/files/write?path=/text-{}&replace=true", file);
      while ((co_await post(target, text, "application/octet-stream")).status != 200) co_await sleep_for(200ms);
    }
    const json::object directory{{"path", "/feed"}};
    for (int status = 0; status == 0 || status == 503; co_await sleep_for(50ms))
      status = (co_await post("/files/directory", json::serialize(directory))).status;
    co_await feed();
    const json::array arguments{"wordcount", "-every",          "1s", "-input", "/feed", "-output",
                                "/totals",   "-numReduceTasks", "2"};
    const json::object body{{"request", "schedule"}, {"user", "console"}, {"arguments", arguments}};
    while (!co_await ask("/jobs/run", body)) co_await sleep_for(200ms);
  }

  void start() override {
    for (size_t i = 0; i < submitters_; ++i) add_client(0, submit_jobs());
    add_client(0, feed_schedule());
  }

  /// The nodes restart while this job runs.
  Task<void> change_late() override {
    co_await feed();
    Job& job = make_job();
    while (!job.id && !verdict_.failed()) co_await submit(job);
  }

  Task<void> final_check() override {
    co_await check_totals();
    for (Job& job : jobs_) {
      while (!job.id && !verdict_.failed()) co_await submit(job);
      // The table forgets old jobs.
      if (job.checked && jobs_.size() + 2 * kept_runs_max >= kept_jobs_max) continue;
      for (job.checked = false; !job.checked && !verdict_.failed();) co_await look_at(job);
    }
  }

 private:
  struct Job {
    size_t number = 0;
    std::string kind{}, output{};
    json::array arguments{};
    bool kill = false, checked = false;
    int64_t id = 0;
  };

  /// The status is 0 if no answer came.
  Task<HttpResponse> post(std::string target, Bytes body, std::string type = "application/json") {
    constexpr uint16_t console_port = 7070;
    const Address node{cluster_.address(cluster_.some_node(random_), "webhdfs").host, console_port};
    auto answer = co_await http_call(cluster_.client_machine(0).network(), {.to = node,
                                                                            .method = HttpMethod::post,
                                                                            .target = std::move(target),
                                                                            .headers = {{"Content-Type", type}},
                                                                            .body = std::move(body),
                                                                            .limit = 2s});
    co_return answer ? std::move(*answer) : HttpResponse::text(0, "");
  }

  Task<std::optional<json::object>> ask(std::string target, json::object body) {
    const HttpResponse answer = co_await post(std::move(target), json::serialize(body));
    if (answer.status != 200) co_return std::nullopt;
    co_return json::parse(answer.body).as_object();
  }

  Job& make_job() {
    Job& job = jobs_.emplace_back(jobs_.size());
    job.kind = std::array{"wordcount", "sort", "grep", "wordcount"}[random_.below(4)];
    job.output = fmt::format("/jobs/out/{}", job.number);
    job.kill = random_.chance(0.1);
    job.arguments = {job.kind, "-input", "/text-*", "-output", job.output};
    const auto set = [&](std::string_view name, int64_t value) {
      job.arguments.emplace_back(fmt::format("-D{}={}", name, value));
    };
    if (job.kind == "grep")
      job.arguments.insert(job.arguments.begin() + 1, "w1");
    else
      set("mapreduce.job.reduces", random_.between(1, 5));
    set("mapreduce.input.fileinputformat.split.maxsize", random_.between(200, 800));
    if (random_.chance(0.5)) set("asterism.task.buffer.bytes", 1024);
    if (random_.chance(0.5)) set("asterism.task.backup.ms", 1);
    return job;
  }

  /// Adds a file to the schedule's input. It gets its name when it is whole, so that a retry adds no second one.
  Task<void> feed() {
    const std::string word = fmt::format("w{}", random_.below(5)), own_word = fmt::format("file{}", ++fed_files_);
    std::string draft;
    for (int status = 0; status != 200; co_await sleep_for(50ms)) {
      draft = fmt::format("/feed/_{}", random_.next());
      status = (co_await post("/files/write?path=" + draft, fmt::format("{}\n{}\n", word, own_word),
                              "application/octet-stream"))
                   .status;
    }
    const Bytes renaming = json::serialize(json::object{{"path", draft}, {"to", "/feed/" + own_word}});
    for (bool is_moved = false; !is_moved; co_await sleep_for(50ms)) {
      const HttpResponse answer = co_await post("/files/rename", renaming);
      // A retry does not find the draft if the first try has moved it.
      is_moved = answer.status == 200 || answer.body.contains("not_found");
    }
    ++fed_[word];
    ++fed_[own_word];
  }

  Task<std::optional<json::object>> ask_schedule() {
    const auto answer = co_await ask("/jobs/schedules", {});
    if (!answer) co_return std::nullopt;
    // A node that has just started may not know the table of jobs yet.
    const json::array& schedules = answer->at("schedules").as_array();
    if (schedules.empty()) co_return std::nullopt;
    co_return schedules[0].as_object();
  }

  Task<void> feed_schedule() {
    while (goes_on()) {
      co_await feed();
      const bool kills = random_.chance(0.3);
      for (int look = 0; look < 20 && goes_on(); ++look) {
        co_await sleep_for(50ms);
        const auto schedule = kills ? co_await ask_schedule() : std::nullopt;
        if (schedule && schedule->at("job") != 0) co_await ask("/jobs/kill", {{"id", schedule->at("job")}});
      }
    }
  }

  /// The run that reads one more file has read all others too.
  Task<void> check_totals() {
    co_await feed();
    const std::string last_line = fmt::format("file{}\t", fed_files_);
    std::set<std::string> got, wanted;
    for (const auto& [word, count] : fed_) wanted.insert(fmt::format("{}\t{}", word, count));
    while (got.empty()) {
      co_await sleep_for(200ms);
      const auto schedule = co_await ask_schedule();
      const auto output = schedule ? co_await ask("/jobs/output", {{"id", schedule->at("last_job")}}) : std::nullopt;
      BytesView text = output ? BytesView(output->at("text").as_string()) : BytesView();
      // The parts are read one after the other, while a run may replace them.
      const auto again =
          text.contains(last_line) ? co_await ask("/jobs/output", {{"id", schedule->at("last_job")}}) : std::nullopt;
      if (!again || *again != *output) continue;
      while (!text.empty()) got.emplace(take_line(text));
    }
    if (got != wanted) verdict_.fail(fmt::format("the schedule's totals are {}, not {}", got, wanted));
    ++operations_;
  }

  Task<void> submit_jobs() {
    while (goes_on()) {
      Job& job = make_job();
      while (goes_on() && !job.id) co_await submit(job);
      if (job.kill && job.id) {
        co_await sleep_for(random_.between(0, 300) * 1ms);
        co_await ask("/jobs/kill", {{"id", job.id}});
      }
      while (goes_on() && !job.checked) co_await look_at(job);
      co_await sleep_for(random_.between(0, 800) * 1ms);
    }
  }

  Task<void> submit(Job& job) {
    const json::object body{{"request", std::to_string(job.number)}, {"user", "console"}, {"arguments", job.arguments}};
    const HttpResponse answer = co_await post("/jobs/run", json::serialize(body));
    if (answer.status == 200)
      job.id = json::parse(answer.body).at("id").as_int64();
    else if (answer.status != 0 && answer.status != 503)
      verdict_.fail(fmt::format("the job for {} was refused: {}", job.output, answer.body));
    else
      co_await sleep_for(100ms);
  }

  Task<void> look_at(Job& job) {
    co_await sleep_for(random_.between(5, 100) * 1ms);
    const auto status = co_await ask("/jobs/status", {{"id", job.id}});
    const auto listing = co_await ask("/files/list", {{"path", job.output}});
    const auto wrong = [&](std::string_view what) {
      verdict_.fail(fmt::format("job {} ({}) {}", job.id, json::serialize(job.arguments), what));
    };
    if (listing && !json::serialize(listing->at("entries")).contains("_SUCCESS")) wrong("shows a part of its output");
    if (!status || status->at("state") == "running") co_return;
    if (status->at("state") != "succeeded") {
      if (!job.kill || status->at("state") != "killed") wrong(json::serialize(status->at("error")));
      if (listing) wrong("has output, although it did not succeed");
      job.checked = true;
      co_return;
    }
    const auto output = co_await ask("/jobs/output", {{"id", job.id}});
    if (!output) co_return;
    const std::string_view text = output->at("text").as_string();
    if (!is_right(job, text)) wrong(fmt::format("has a wrong output of {} lines", count_lines(text)));
    const int64_t read = status->at("counters").at(task_counters).at("Map input records").as_int64();
    if (std::cmp_not_equal(read, lines_.size())) wrong(fmt::format("counts {} of {} lines", read, lines_.size()));
    job.checked = true;
    ++operations_;
  }

  bool is_right(const Job& job, BytesView text) const {
    std::vector<std::string> got, wanted;
    while (!text.empty()) got.emplace_back(take_line(text));
    std::map<std::string, int> counts;
    for (const std::string& line : lines_) {
      if (job.kind == "sort" || (job.kind == "grep" && line.contains("w1"))) wanted.push_back(line);
      ++counts[line.substr(0, line.find(' '))];
      ++counts[line.substr(line.find(' ') + 1)];
    }
    if (job.kind == "wordcount") {
      for (const auto& [word, count] : counts) wanted.push_back(fmt::format("{}\t{}", word, count));
      std::ranges::sort(got);
    }
    if (job.kind != "grep") std::ranges::sort(wanted);
    return got == wanted;
  }

  const size_t submitters_;
  std::vector<std::string> lines_;
  std::deque<Job> jobs_;
  std::map<std::string, int> fed_;  // the words in the schedule's input
  size_t fed_files_ = 0;
};

}  // namespace

std::unique_ptr<simulation::Workload> make_job_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                        Random& plan) {
  return std::make_unique<JobWorkload>(cluster, verdict, plan);
}

}  // namespace asterism::jobs
