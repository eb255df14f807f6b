#include "services/jobs/planner.h"

#include <fmt/ranges.h>

#include <ranges>

#include "engine/base/hash.h"
#include "services/jobs/new_lines.h"
#include "services/jobs/publisher.h"
#include "services/jobs/records/collector.h"
#include "services/jobs/tasks/input.h"
#include "services/jobs/tasks/methods.h"
#include "services/jobs/tasks/stored_files.h"

namespace asterism::jobs {
namespace {

constexpr uint64_t sorted_part_bytes = 256 << 20;

using MayLack = InputPlan::MayLack;

class Planner {
 public:
  Planner(ServiceContext& context, const JobRequest& request, Spec spec)
      : context_(context), files_(*context.neighbours.files), request_(request), spec_(std::move(spec)) {}

  /// The submission lacks its job if the output is up to date.
  Task<Result<proto::Submission>> plan(const std::vector<proto::Job>& earlier, MayLack may_lack = MayLack::nothing) {
    CO_TRY_STATUS(co_await begin(may_lack));
    if (may_lack == MayLack::anything && input_.empty()) co_return proto::Submission();
    describe(spec_.output.text());
    if (spec_.update) CO_TRY_STATUS(co_await set_fingerprint(submission_));
    CO_TRY(const bool current, co_await check_output(job_, earlier));
    if (current && !spec_.force) co_return proto::Submission();
    if (spec_.update) std::ranges::copy(input_.cut_topics(), std::back_inserter(warnings));
    co_return co_await complete();
  }

  /// For a step with -update. Its position has only notices.
  Task<Result<proto::Submission>> plan_all(const proto::Schedule& schedule, const std::vector<proto::Job>& earlier) {
    CO_TRY(proto::Submission planned,
           co_await plan(earlier, schedule.step() > 0 ? MayLack::anything : MayLack::nothing));
    if (!planned.has_job()) co_return planned;
    for (const std::string& notice : input_.cut_topics()) add_notice(*planned.mutable_position(), notice);
    if (spec_.output.kind == Place::Kind::table)
      planned.mutable_job()->mutable_run()->set_rows_folder(
          fmt::format("{}/rows-{}", schedule.folder(), schedule.step()));
    co_return planned;
  }

  /// For a step that reads what is new since `before`.
  Task<Result<proto::Submission>> plan_new(const proto::Schedule& schedule, const proto::Position& before) {
    CO_TRY_STATUS(co_await begin(schedule.step() > 0 ? MayLack::anything : MayLack::matches));
    CO_TRY(proto::Position after, co_await input_.keep_new(before));
    if (input_.empty()) {
      proto::Submission nothing;
      if (after.SerializeAsString() != before.SerializeAsString()) *nothing.mutable_position() = std::move(after);
      co_return nothing;
    }
    const proto::Schedule::Step& step = schedule.steps(static_cast<int>(schedule.step()));
    const bool adds_directory = spec_.output.kind == Place::Kind::files && !spec_.has_totals();
    describe(spec_.output.text() + (adds_directory ? fmt::format("/run-{:06}", step.runs() + 1) : ""));
    if (spec_.has_totals()) {
      job_.mutable_run()->set_totals_folder(schedule.folder());
      *job_.mutable_run()->mutable_earlier() = step.totals();
      CO_TRY(*after.mutable_table_id(), co_await output_table_id());
      job_.mutable_run()->set_new_table(after.table_id() != before.table_id());
      // With a fingerprint, a job replaces its last directory.
      job_.set_fingerprint(request_.request + "\n");
    }
    CO_TRY_STATUS(co_await check_output(job_, {}));
    *submission_.mutable_files()->mutable_headers() = before.headers();
    CO_TRY(proto::Submission planned, co_await complete());
    *after.mutable_headers() = planned.files().headers();
    *planned.mutable_position() = std::move(after);
    co_return planned;
  }

  Task<Status> check_step(bool first) {
    CO_TRY_STATUS(check_column_names());
    CO_TRY_STATUS(co_await begin(first && spec_.amends == 0 ? MayLack::nothing : MayLack::anything));
    if (!spec_.update) CO_TRY_STATUS(co_await input_.keep_new({}));
    describe(spec_.output.text());
    if (spec_.update || spec_.has_totals()) job_.set_fingerprint("\n");
    const bool has_own_directory = spec_.amends != 0 && spec_.output.kind == Place::Kind::files;
    if (!has_own_directory) CO_TRY_STATUS(co_await check_output(job_, {}));
    co_return co_await check_nodes();
  }

  std::vector<std::string> warnings;

 private:
  Task<Status> begin(MayLack may_lack) {
    CO_TRY_STATUS(check_options());
    CO_TRY(programs_, needed_programs());
    if (!spec_.ignored.empty())
      warnings.push_back(fmt::format("ignored, since the result is the same: {}", fmt::join(spec_.ignored, ", ")));
    CO_TRY_STATUS(co_await find_files(*submission_.mutable_files()));
    co_return co_await input_.find(may_lack);
  }

  Task<Result<proto::Submission>> complete() {
    CO_TRY_STATUS(co_await check_nodes());
    CO_TRY_STATUS(co_await input_.divide(submission_));
    if (submission_.files().headers().empty())
      CO_TRY_STATUS(co_await input_.read_headers(*submission_.mutable_files()));
    if (spec_.builtin == Builtin::sort && job_.reduces() > 1)
      CO_TRY_STATUS(co_await input_.choose_boundaries(submission_));
    co_return submission_;
  }

  Status check_options() const {
    if (request_.files.size() != spec_.files.size())
      return fail(ErrorCode::invalid_argument, "the request lacks the content of the job's files");
    for (const ShippedFile& file : spec_.files)
      if (file.archive && file.stored.empty())
        return fail(ErrorCode::invalid_argument, "the archive {} must lie in the cluster: name it as hdfs:///PATH",
                    file.path);
    if (spec_.builtin == Builtin::grep) TRY_STATUS(LineFilter::make(spec_.pattern));
    return {};
  }

  /// A task would find this too, but only once the topic has records.
  Status check_column_names() const {
    if (spec_.json) return {};
    for (size_t index = 0; const Place& input : spec_.inputs) {
      std::vector<Column> used = spec_.builtin == Builtin::join && index++ == 1 ? spec_.right_keys : spec_.keys;
      if (spec_.has_values()) used.push_back(spec_.value);
      const auto named = std::ranges::find(used, 0U, &Column::number);
      if (input.kind == Place::Kind::topic && input.columns.empty() && named != used.end())
        return fail(ErrorCode::invalid_argument, "{} has no names of columns, so {} must be a number", input.text(),
                    named->name);
    }
    return {};
  }

  Task<Status> find_files(proto::Files& into) {
    into.mutable_contents()->Add(request_.files.begin(), request_.files.end());
    for (int index = 0; index < into.contents_size(); ++index) {
      if (spec_.files[index].stored.empty()) continue;
      CO_TRY(const StoredFile found, co_await find_stored_file(files_, request_.user, spec_.files[index]));
      into.mutable_stored_versions()->Resize(into.contents_size(), 0);
      into.set_stored_versions(index, found.version);
    }
    co_return Status();
  }

  void describe(const std::string& output) {
    proto::Job& job = job_;
    job.set_request(request_.request);
    job.set_user(request_.user);
    job.set_owner(request_.owner);
    job.mutable_arguments()->Add(request_.arguments.begin(), request_.arguments.end());
    job.set_name(spec_.name);
    job.set_output(output);
    job.set_staging(fmt::format("{}/_temporary-job-{:08x}-",
                                output[0] == '/' ? output.substr(0, output.rfind('/')) : "",
                                static_cast<uint32_t>(context_.random.next())));
    job.set_cluster_stages(spec_.output.kind != Place::Kind::files);
    const uint64_t parts = spec_.builtin == Builtin::sort ? 1 + input_.bytes() / sorted_part_bytes : 1;
    job.set_reduces(spec_.reduces.value_or(static_cast<uint32_t>(std::min<uint64_t>(parts, reduces_max))));
    job.set_map_attempts(static_cast<uint32_t>(spec_.map.attempts));
    job.set_reduce_attempts(static_cast<uint32_t>(spec_.reduce.attempts));
  }

  Task<Status> set_fingerprint(proto::Submission& submission) {
    uint64_t hash = input_.fingerprint();
    // A table has no version, so it always counts as changed.
    if (std::ranges::count(spec_.inputs, Place::Kind::table, &Place::kind) > 0) hash = xxh3(request_.request, hash);
    for (const std::string& argument : request_.arguments)
      if (argument != "-force" && argument != "--force") hash = xxh3(argument, hash);
    for (const Bytes& content : request_.files) hash = xxh3(content, hash);
    for (const uint64_t version : submission.files().stored_versions()) hash = hash_combine(hash, version);
    CO_TRY(const std::string table_id, co_await output_table_id());
    if (!table_id.empty()) hash = xxh3(table_id, hash);
    submission.mutable_job()->set_fingerprint(fmt::format("{:016x}\n", hash));
    co_return Status();
  }

  /// A table that was dropped and created again has another id. Empty if the output is no table.
  Task<Result<std::string>> output_table_id() {
    if (spec_.output.kind != Place::Kind::table) co_return "";
    CO_TRY(const auto ids,
           co_await context_.neighbours.tables->execute("", schema_statement("id", "tables", spec_.output)));
    co_return ids.rows.empty() ? "" : ids.rows[0][0].value_or("");
  }

  /// Whether the last job that has written into the table or topic had the same inputs.
  bool repeats_last_load(const proto::Job& job, const std::vector<proto::Job>& earlier) const {
    for (const proto::Job& other : earlier | std::views::reverse) {
      if (other.output() != job.output()) continue;
      if (other.state() == proto::Job::SUCCEEDED) return spec_.update && other.fingerprint() == job.fingerprint();
      // A job that has not finished its load may have overwritten rows.
      const bool began_load = other.maps_done() == other.maps() && other.reduces_done() == other.reduces();
      if (began_load && spec_.output.kind == Place::Kind::table) return false;
    }
    return false;
  }

  /// Returns whether the output is up to date.
  Task<Result<bool>> check_output(proto::Job& job, const std::vector<proto::Job>& earlier) {
    const Place& output = spec_.output;
    if (output.kind == Place::Kind::table) {
      const auto table =
          co_await context_.neighbours.tables->execute(job.user(), {select_statement(output) + " LIMIT 1"});
      if (!table) co_return fail(table.error().code, "the output {}: {}", output.text(), table.error().message);
      if (std::ranges::count(table->columns, "counter", &TableAccess::Column::type) > 0) {
        co_return fail(ErrorCode::invalid_argument,
                       "the output {} has counters, to which a job would add twice after a failure: "
                       "write files, and load them with asterism import",
                       output.text());
      }
      const bool is_empty = table->rows.empty() && !table->next;
      co_return !is_empty && repeats_last_load(job, earlier);
    }
    if (output.kind == Place::Kind::topic) {
      if (!repeats_last_load(job, earlier)) co_return false;
      const auto topic = co_await context_.neighbours.topics->offsets(job.user(), output.name);
      if (!topic && is_transient(topic.error())) co_return fail(topic.error());
      // The user may lack the permission to read it.
      co_return topic || topic.error().code != ErrorCode::not_found;
    }
    const auto found = co_await files_.find(job.user(), job.output());
    if (!found && found.error().code == ErrorCode::not_found) co_return false;
    CO_TRY_STATUS(found);
    const auto mark = co_await files_.open(job.user(), fmt::format("{}/{}", job.output(), fingerprint_file));
    if (!mark && is_transient(mark.error())) co_return fail(mark.error());
    if (!mark || job.fingerprint().empty())
      co_return fail(ErrorCode::already_exists,
                     "the output {} exists: choose another, or remove it with asterism fs rm -r", job.output());
    CO_TRY(const Bytes before, co_await (*mark)->read(0, job.fingerprint().size()));
    job.set_replaces(found->id);
    co_return before == job.fingerprint();
  }

  Result<Bytes> needed_programs() const {
    ShippedContents shipped;
    for (size_t i = 0; i < spec_.files.size(); ++i) {
      std::optional<BytesView>& content = shipped[spec_.files[i].name];
      if (spec_.files[i].stored.empty()) content = request_.files[i];
    }
    // With its own PATH a job may find more than the nodes' check.
    const bool own_path = std::ranges::any_of(spec_.environment, [](auto& each) { return each.starts_with("PATH="); });
    std::set<std::string> names;
    for (const Command* command : {&spec_.mapper, &spec_.combiner, &spec_.reducer}) {
      if (command->empty()) continue;
      TRY(std::string name, needed_program(*command, shipped));
      if (!name.empty() && (!own_path || name.contains('/'))) names.insert(std::move(name));
    }
    Bytes encoded;
    for (const std::string& name : names) ByteWriter(encoded).sized(name);
    return encoded;
  }

  Task<Status> check_nodes() {
    if (!spec_.has_programs()) co_return Status();
    const std::vector<NodeId> asked = context_.member.nodes_up();
    const auto answers = co_await context_.member.rpc.call_all(asked, method::check, programs_, 10s);
    std::map<Bytes, std::string> lacking;
    for (size_t i = 0; i < asked.size(); ++i) {
      const Result<Bytes>& answer = answers[i];
      if (!answer && !is_transient(answer.error())) co_return fail(answer.error());
      if (answer && !answer->empty()) lacking[*answer] += " " + context_.member.cluster.name_of(asked[i]);
    }
    for (const auto& [what, nodes] : lacking)
      warnings.push_back(fmt::format("on{} a program runs without {}", nodes, what));
    co_return Status();
  }

  ServiceContext& context_;
  FileAccess& files_;
  const JobRequest& request_;
  const Spec spec_;
  InputPlan input_{context_, request_.user, spec_};
  Bytes programs_;  // that the nodes need, for method::check
  proto::Submission submission_;
  proto::Job& job_ = *submission_.mutable_job();
};

Task<Result<Submitted>> plan_and_submit(Planner& planner, JobGroup& group, const std::vector<proto::Job>& earlier) {
  proto::Change change;
  CO_TRY(*change.mutable_submission(), co_await planner.plan(earlier));
  if (!change.submission().has_job()) co_return Submitted();
  CO_TRY(const uint64_t id, co_await group.change(proto::Change::SUBMIT, 0, std::move(change)));
  co_return Submitted{id, planner.warnings};
}

}  // namespace

Task<Result<Submitted>> submit_job(ServiceContext& context, JobGroup& group, JobRequest request) {
  CO_TRY(Spec spec, parse_spec(request.arguments, request.owner));
  const auto find_request = [&](const std::vector<proto::Job>& jobs) {
    return std::ranges::find_if(
        jobs, [&](const proto::Job& job) { return job.request() == request.request && job.user() == request.user; });
  };
  CO_TRY(const auto earlier, co_await group.jobs());
  if (const auto same = find_request(earlier); same != earlier.end()) co_return Submitted{same->id()};
  Planner planner(context, request, std::move(spec));
  auto submitted = co_await plan_and_submit(planner, group, earlier);
  if (submitted || submitted.error().code != ErrorCode::already_exists) co_return submitted;
  // The output may be that of this request's first try, which was still under way.
  CO_TRY(const auto later, co_await group.jobs());
  if (const auto same = find_request(later); same != later.end()) co_return Submitted{same->id()};
  co_return submitted;
}

Task<Result<std::vector<std::string>>> check_step(ServiceContext& context, JobRequest request, bool first) {
  CO_TRY(Spec spec, parse_spec(request.arguments, request.owner));
  Planner planner(context, request, std::move(spec));
  CO_TRY_STATUS(co_await planner.check_step(first));
  co_return planner.warnings;
}

Task<Result<proto::Submission>> plan_run(ServiceContext& context, JobGroup& group, proto::Schedule schedule,
                                         proto::Submission step) {
  // No client can choose a name with a slash.
  const JobRequest request{.request = fmt::format("schedule/{}/{}", schedule.id(), schedule.version()),
                           .user = schedule.user(),
                           .owner = schedule.owner(),
                           .arguments = {step.job().arguments().begin(), step.job().arguments().end()},
                           .files = {step.files().contents().begin(), step.files().contents().end()}};
  CO_TRY(const Spec spec, parse_spec(request.arguments, request.owner));
  Planner planner(context, request, spec);
  proto::Submission planned;
  if (spec.update) {
    CO_TRY(const auto earlier, co_await group.jobs());
    CO_TRY(planned, co_await planner.plan_all(schedule, earlier));
  } else {
    CO_TRY(planned, co_await planner.plan_new(schedule, step.position()));
  }
  if (!planned.has_job()) co_return planned;
  planned.mutable_job()->mutable_run()->set_schedule(schedule.id());
  planned.mutable_job()->mutable_run()->set_version(schedule.version());
  co_return planned;
}

Task<Result<Samples>> sample_inputs(ServiceContext& context, JobRequest request, size_t lines) {
  CO_TRY(const Spec spec, parse_spec(request.arguments, request.owner));
  InputPlan input(context, request.user, spec);
  CO_TRY_STATUS(co_await input.find());
  co_return co_await input.sample(lines);
}

}  // namespace asterism::jobs
