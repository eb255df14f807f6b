// asterism job run | try | chain | list | status | logs | chart | kill | retry | schedules | stop
#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <csignal>

#include "engine/base/base64.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/secret.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/progress_bar.h"
#include "front/command/route_client.h"
#include "front/command/run_task.h"
#include "services/jobs/cli/commands.h"
#include "services/jobs/cli/job_files.h"
#include "services/jobs/cli/job_text.h"
#include "services/jobs/records/lines.h"
#include "services/jobs/tasks/trial.h"

namespace asterism {
namespace {

namespace json = boost::json;

/// A job outlasts a cluster's restart, and so does the command that waits for it.
constexpr Duration waiting_patience = 10min;

constexpr const char* run_help =
    R"(Options of Hadoop Streaming; a whole line "hadoop jar …streaming.jar …" is taken too:
  -input PATH          Files or directories, with * ? [a-c] {a,b}; table:KEYSPACE.TABLE; topic:NAME
                       or topic:NAME(key,time,value)
  -output PATH         A new directory; table:KEYSPACE.TABLE(COLUMN,…); topic:NAME
  -mapper COMMAND  -combiner COMMAND  -reducer COMMAND|aggregate
  -file FILE  -files FILE,DIRECTORY,hdfs:///PATH#NAME  -archives FILE.tar.gz#NAME
  -cmdenv NAME=VALUE  -D NAME=VALUE  -numReduceTasks N  -partitioner CLASS  -inputformat CLASS
  -header              The first line of each file names its columns, and is left out
  -skip-bad-rows       Leave out the rows that the output's table refuses
  -update              Skip the job if its inputs are unchanged, and else replace its output
  -force               With -update: do not skip it
  -every 5m            The cluster runs the job again and again, on what is new in its input
  -amend N             With -every: schedule N goes on with these options and files, and keeps its totals
  -count-rewritten     With -every: a file that is cut or overwritten holds new lines, as a rotated log does

Built-in jobs, named first; a COLUMN is a number or a name:
  wordcount  distinct  grep PATTERN
  count [-key COLUMN,…]  sum|min|max|mean [-key COLUMN,…] [-value COLUMN]
  sort [-key COLUMN[:nr],… | -order -k2,2nr]  join [-key COLUMN,…] [-right-key COLUMN,…] [-left]
  The last two lines take -separator , (CSV), -format json and -skip-bad-lines.

Examples:
  asterism job run wordcount -input /books -output /words
  asterism job run wordcount -every 5m -input topic:comments -output 'table:blog.words(word,times)'
  asterism job run -input /books -output /counts -files map.py,reduce.py -mapper map.py -reducer reduce.py)";

struct JobOptions {
  std::string data = default_data_folder;
  std::string user = environment("HADOOP_USER_NAME").value_or(environment("USER").value_or("root"));
  bool json = false, background = false, chart = false;
  int64_t id = 0;
  std::string chain;
  std::vector<std::string> arguments;
};

void print_lines(const std::vector<std::string>& lines) {
  for (const std::string& line : lines) print_line(line);
}

void print_notes(const std::vector<std::string>& lines) {
  for (const std::string& line : lines) (void)write_descriptor(2, line + "\n");
}

bool is_every_option(const std::string& word) { return word == "-every" || word == "--every"; }

Bytes decoded_member(const json::object& object, std::string_view name) {
  const std::string text = exact_text_member(object, name);
  Bytes bytes;
  from_base64(text, bytes, text.size());
  return bytes;
}

class JobCommand {
 public:
  JobCommand(RealCore& core, RouteClient client, const JobOptions& options)
      : core_(core), client_(std::move(client)), options_(options), files_(core, options.data, options.user) {}

  /// Ends the command's task after Ctrl-C.
  const bool* interrupted() const { return &interrupted_; }
  Status interruption() const {
    return fail(ErrorCode::closed,
                "job {0} goes on: asterism job status {0} shows it, and asterism job kill {0} stops it{1}", awaited_,
                step_.empty() ? "" : "; the chain's later steps do not start");
  }

  // run(), chain() and trial() are no coroutines: they prepare the job's files before the loop runs.

  Task<Status> run() {
    auto request = files_.request_for(options_.arguments);
    return request ? start("run", named(std::move(*request))) : finished(Status(fail(request.error())));
  }

  Task<Status> retry() { return start("retry", {{"id", options_.id}, {"request", to_hex(secret_bytes(16))}}); }

  Task<Status> chain() {
    auto steps = chain_requests();
    return steps ? run_chain(std::move(*steps)) : finished(Status(fail(steps.error())));
  }

  Task<Status> trial() {
    std::vector<std::string> arguments = options_.arguments;
    const auto is_output = [](const std::string& word) { return word == "-output" || word == "--output"; };
    if (std::ranges::none_of(arguments, is_output)) arguments.insert(arguments.end(), {"-output", "unused"});
    auto spec = local_spec(arguments);
    return spec ? run_trial(std::move(*spec), std::move(arguments)) : finished(Status(fail(spec.error())));
  }

  Task<Status> list() {
    CO_TRY(const json::object answer, co_await call("list", {}));
    print_lines(options_.json ? std::vector{json::serialize(answer)} : job_list_lines(array_member(answer, "jobs")));
    co_return Status();
  }

  Task<Status> schedules() {
    CO_TRY(const json::object answer, co_await call("schedules", {}));
    const json::array& all = array_member(answer, "schedules");
    if (options_.id == 0) {
      print_lines(options_.json ? std::vector{json::serialize(answer)} : schedule_list_lines(all));
      co_return Status();
    }
    for (const json::value& each : all) {
      if (integer_member(each.as_object(), "id") != options_.id) continue;
      print_lines(options_.json ? std::vector{json::serialize(each)} : schedule_lines(each.as_object()));
      co_return Status();
    }
    co_return fail(ErrorCode::not_found, "there is no schedule {}", options_.id);
  }

  Task<Status> stop() { return show("stop", schedule_lines); }
  Task<Status> status() { return show("status", job_status_lines); }
  Task<Status> logs() { return show("logs", job_log_lines); }
  Task<Status> kill() { return show("kill", job_status_lines); }
  Task<Status> chart() { return draw_chart(options_.id); }

 private:
  /// The name and the request of each.
  using Steps = std::vector<std::pair<std::string, json::object>>;

  /// Every route may be repeated: those that start a job have the request's name, and the same name starts no second.
  Task<Result<json::object>> call(const std::string& route, json::object body, Duration patience = 30s) {
    const bool reads_input = route == "run" || route == "retry" || route == "sample" || route == "schedule";
    const RouteCall request{
        .path = "/jobs/" + route, .body = std::move(body), .repeatable = true, .limit = reads_input ? 70s : 12s};
    const Instant until = core_.executor().now() + patience;
    while (true) {
      auto answer = co_await client_.call(request);
      const bool is_unavailable = !answer && answer.error().code == ErrorCode::unavailable;
      // Nodes that are down are waited for only if the cluster has been seen running.
      seen_running_ = seen_running_ || !is_unavailable || answer.error().message != no_node_runs(options_.data);
      if (!is_unavailable || !seen_running_) co_return answer;
      if (core_.executor().now() >= until)
        co_return fail(ErrorCode::unavailable, "the cluster does not answer: {}", answer.error().message);
      note("waiting: " + answer.error().message);
      co_await sleep_for(100ms);
    }
  }

  bool is_scheduled() const { return std::ranges::any_of(options_.arguments, is_every_option); }

  /// Prints each text once.
  void note(const std::string& text) {
    if (noted_.insert(text).second) print_error(printable(text));
  }

  void note_warnings(const json::object& answer) {
    for (const json::value& warning : array_member(answer, "warnings")) note(std::string(warning.as_string()));
  }

  json::object named(json::object request) const {
    request["request"] = to_hex(secret_bytes(16));
    request["user"] = options_.user;
    return request;
  }

  Task<Status> show(std::string route, std::vector<std::string> (*describe)(const json::object&)) {
    CO_TRY(const json::object answer, co_await call(route, {{"id", options_.id}}));
    print_lines(options_.json ? std::vector{json::serialize(answer)} : describe(answer));
    co_return Status();
  }

  Task<Status> draw_chart(int64_t id) {
    CO_TRY(const json::object answer, co_await call("output", {{"id", id}}));
    CO_TRY(const auto lines, chart_lines(answer.at("text").as_string()));
    print_lines(options_.json ? std::vector{json::serialize(answer)} : lines);
    co_return Status();
  }

  Task<Status> run_chain(Steps steps) {
    if (is_scheduled()) {
      json::array requests;
      for (const auto& [name, request] : steps) requests.push_back(request);
      json::object body;
      body["steps"] = std::move(requests);
      co_return co_await start("schedule", named(std::move(body)));
    }
    for (const auto& [name, request] : steps) {
      step_ = name;
      if (!options_.json) print_line(bold(printable(name)));
      CO_TRY_STATUS(co_await start("run", named(request)));
    }
    co_return Status();
  }

  Task<Status> run_trial(jobs::Spec spec, std::vector<std::string> arguments) {
    CO_TRY(jobs::Samples samples, co_await sample(std::move(arguments), spec.inputs.size()));
    jobs::Reporter reporter;
    const auto output =
        co_await jobs::try_job(files_.programs(), std::move(spec), options_.user, std::move(samples), reporter);
    print_notes(printable_lines(reporter.log(), ""));
    for (const auto& [key, value] : reporter.counters)
      print_notes({printable(fmt::format("{}: {}={}", key.first, key.second, value))});
    if (!output) co_return fail(output.error().code, "{}", printable(output.error().message));
    if (!is_terminal(1)) co_return write_descriptor(1, *output);
    print_lines(printable_lines(*output, ""));
    co_return Status();
  }

  Result<jobs::Spec> local_spec(const std::vector<std::string>& arguments) {
    auto spec = jobs::parse_spec(arguments, options_.user);
    if (!spec) return fail(spec.error().code, "{}", printable(spec.error().message));
    jobs::ShippedContents shipped;
    for (const jobs::ShippedFile& file : spec->files) shipped[file.name] = std::nullopt;
    for (const jobs::Command* command : {&spec->mapper, &spec->combiner, &spec->reducer})
      if (!command->empty()) TRY_STATUS(jobs::needed_program(*command, shipped));
    TRY_STATUS(files_.make_local(*spec));
    return spec;
  }

  Task<Result<jobs::Samples>> sample(std::vector<std::string> arguments, size_t inputs) {
    json::object request;
    request["arguments"] = json::array(arguments.begin(), arguments.end());
    CO_TRY(const json::object answer, co_await call("sample", named(std::move(request))));
    jobs::Samples samples;
    bool good = samples.files.ParseFromString(decoded_member(answer, "headers"));
    for (const json::value& input : array_member(answer, "inputs")) {
      auto& [piece, lines] = samples.pieces.emplace_back();
      lines = decoded_member(input.as_object(), "lines");
      good = good && piece.ParseFromString(decoded_member(input.as_object(), "piece")) && piece.input() < inputs;
    }
    if (!good) co_return fail(ErrorCode::corrupt, "the node's sample is malformed");
    co_return samples;
  }

  /// The name and the options of each step.
  Result<std::vector<std::pair<std::string, std::string>>> read_chain() const {
    TRY(Bytes content, read_file(options_.chain));
    jobs::TextDecoder decoder("", {});
    decoder.feed(std::move(content), true);
    TRY(const Bytes text, decoder.next());
    std::vector<std::pair<std::string, std::string>> written;
    for (BytesView rest = text; !rest.empty();) {
      const BytesView line = jobs::take_line(rest);
      const size_t first = line.find_first_not_of(" \t"), colon = line.find(':');
      if (first == BytesView::npos || line[first] == '#') continue;
      if (first > 0 && !written.empty())
        written.back().second += line;
      else if (colon != BytesView::npos && !line.substr(0, colon).contains(' '))
        written.emplace_back(line.substr(0, colon), line.substr(colon + 1));
      else
        return fail(ErrorCode::invalid_argument, "a step is NAME: OPTIONS, not {}", printable(jobs::excerpt(line)));
    }
    if (written.empty()) return fail(ErrorCode::invalid_argument, "{} has no steps", options_.chain);
    return written;
  }

  /// All steps are checked before the first one starts. The command's own options apply to each.
  Result<Steps> chain_requests() {
    TRY(const auto written, read_chain());
    Steps steps;
    for (const auto& [name, line] : written) {
      auto words = jobs::split_words(line);
      const auto wrong = [&](const Error& error) {
        return fail(error.code, "step {}: {}", printable(name), printable(error.message));
      };
      if (!words) return wrong(words.error());
      if (std::ranges::any_of(*words, is_every_option))
        return wrong({ErrorCode::invalid_argument, "-every is for the whole chain: asterism job chain FILE -every 5m"});
      if (!is_scheduled()) words->emplace_back("-update");
      words->push_back("-Dmapreduce.job.name=" + name);
      words->insert(words->end(), options_.arguments.begin(), options_.arguments.end());
      auto request = files_.request_for(std::move(*words));
      if (!request) return wrong(request.error());
      steps.emplace_back(name, std::move(*request));
    }
    return steps;
  }

  void print_outcome(json::object status, const std::string& words) const {
    if (!step_.empty()) status["step"] = step_;
    print_line(options_.json ? json::serialize(status) : words);
  }

  Task<Status> start(std::string route, json::object request) {
    CO_TRY(const json::object started, co_await call(route, std::move(request)));
    const int64_t id = integer_member(started, "id");
    note_warnings(started);
    if (const int64_t schedule = integer_member(started, "schedule"); schedule != 0) {
      print_outcome(
          started,
          as_typed(fmt::format(
              "Schedule {0} runs: asterism job schedules {0} shows it, and asterism job stop {0} ends it.", schedule)));
      co_return Status();
    }
    if (id == 0 || options_.background) {
      print_outcome(started, id == 0 ? "Skipped: its inputs are unchanged." : fmt::format("Job {} runs.", id));
      co_return Status();
    }
    CO_TRY(const json::object ended, co_await wait_for(id));
    note_warnings(ended);
    const std::string state = text_member(ended, "state");
    if (state == "succeeded") {
      if (!options_.json && !options_.chart && step_.empty()) print_notes(job_counter_lines(ended));
      print_outcome(ended, fmt::format("Job {} wrote {} in {:.1f} s.", id, text_member(ended, "output"),
                                       static_cast<double>(integer_member(ended, "milliseconds")) / 1000));
      co_return options_.chart ? co_await draw_chart(id) : Status();
    }
    if (options_.json) print_outcome(ended, "");
    print_notes(printable_lines(ended.at("error_log").as_string(), "  "));
    if (state == "killed") co_return fail(ErrorCode::closed, "job {} was killed", id);
    co_return fail(ErrorCode::internal, "job {} failed: {}", id, text_member(ended, "error"));
  }

  Task<Result<json::object>> wait_for(int64_t id) {
    if (std::exchange(awaited_, id) == 0) core_.on_signals({SIGINT}, [this](int) { interrupted_ = true; });
    ProgressBar bar(!options_.json);
    for (Duration pause = 20ms;; pause = std::min(pause + 10ms, show_every)) {
      CO_TRY(json::object status, co_await call("status", {{"id", id}}, waiting_patience));
      if (text_member(status, "phase") == "ended") co_return status;
      if (status.contains("waits_for") && !bar.shown())
        note(fmt::format("job {} waits for {}", id, text_member(status, "waits_for")));
      bar.show(status.at("progress").to_number<double>(), fmt::format("job {}: {}", id, job_progress_words(status)));
      co_await sleep_for(pause);
    }
  }

  RealCore& core_;
  RouteClient client_;
  const JobOptions& options_;
  std::string step_;
  JobFiles files_;
  std::set<std::string> noted_;
  int64_t awaited_ = 0;  // the latest job
  bool seen_running_ = false, interrupted_ = false;
};

/// The job's own options have one dash and may be anything, so the command's are picked from among them.
Status take_command_options(const std::vector<std::string>& words, JobOptions& options) {
  // server_options.cc reads these among the words too.
  constexpr std::string_view cluster_options[] = {"--data", "--user", "--server", "--ca", "--password-file"};
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    const std::string name = word.substr(0, word.find('='));
    if (word == "--json" || word == "--background" || word == "--chart") {
      (word == "--json" ? options.json : word == "--chart" ? options.chart : options.background) = true;
    } else if (std::ranges::count(cluster_options, name) == 0) {
      options.arguments.push_back(word);
    } else if (name == word && ++i == words.size()) {
      return fail(ErrorCode::invalid_argument, "{} needs a value", name);
    } else if (name == "--data" || name == "--user") {
      (name == "--data" ? options.data : options.user) = name == word ? words[i] : word.substr(name.size() + 1);
    }
  }
  return {};
}

}  // namespace

void add_jobs_commands(CLI::App& app, Chosen& chosen, DemoParts& demo) {
  demo.push_back(jobs_demo);
  CLI::App& job = *app.add_subcommand("job", "Run MapReduce jobs: Hadoop Streaming programs and built-in ones");
  job.require_subcommand(1);
  job.footer("Example:\n  asterism job run wordcount -input /books -output /words");
  const auto options = std::make_shared<JobOptions>();
  const auto add = [&](const char* name, const char* help, Task<Status> (JobCommand::*action)()) -> CLI::App& {
    CLI::App& command = *job.add_subcommand(name, help);
    add_data_option(command, options->data);
    if (action != &JobCommand::trial) command.add_flag("--json", options->json, "Print JSON");
    when_chosen(command, chosen, [options, action, &command]() -> Status {
      TRY_STATUS(take_command_options(command.remaining(), *options));
      RealCore core;
      const RouteService jobs{.absent = fmt::format("the nodes {} run no jobs: name the service in --services",
                                                    cluster_place(options->data))};
      TRY(RouteClient client, RouteClient::open(core, options->data, jobs));
      JobCommand running(core, std::move(client), *options);
      const auto done = run_task(core, (running.*action)(), running.interrupted());
      return done ? *done : running.interruption();
    });
    return command;
  };
  CLI::App& run = add("run", "Start a job and wait for its end", &JobCommand::run);
  run.add_flag("--chart", options->chart, "Draw the output as bars");
  CLI::App& trial = add("try", "Run a job's programs here on the first 1,000 lines of its inputs", &JobCommand::trial);
  CLI::App& chain =
      add("chain", "Run the jobs of a file in turn, and skip those that are up to date", &JobCommand::chain);
  chain.add_option("file", options->chain, "Steps of the form NAME: OPTIONS")->required();
  chain.prefix_command()->footer("Options behind the file, such as --force or -every 5m, are added to each step.");
  // -h would be found in -header.
  for (CLI::App* command : {&run, &trial})
    command->prefix_command()->footer(run_help)->set_help_flag("--help", "Print this help message and exit");
  for (CLI::App* command : {&run, &trial, &chain})
    command->add_option("--user", options->user, "In whose name")->capture_default_str();
  add("list", "List the latest jobs", &JobCommand::list);
  add("schedules", "List the jobs that run with -every, or show one with its last error", &JobCommand::schedules)
      .add_option("schedule", options->id, "The schedule's number");
  add("stop", "End a schedule, and forget its totals and what it has read", &JobCommand::stop)
      .add_option("schedule", options->id, "The schedule's number")
      ->required();
  CLI::App& retry = add("retry", "Start a job again, with its options and files", &JobCommand::retry);
  for (CLI::App* command : {&run, &retry}) command->add_flag("--background", options->background, "Do not wait");
  for (CLI::App* command : {&retry, &add("status", "Show a job's progress, tasks and counters", &JobCommand::status),
                            &add("logs", "Show what a job's programs wrote to standard error", &JobCommand::logs),
                            &add("chart", "Draw a job's output as bars", &JobCommand::chart),
                            &add("kill", "Stop a job", &JobCommand::kill)})
    command->add_option("job", options->id, "The job's number")->required();
}

}  // namespace asterism
