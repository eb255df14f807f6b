#include "services/jobs/service/job_routes.h"

#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "services/jobs/publisher.h"
#include "services/jobs/schedule_keeper.h"
#include "services/jobs/service/job_report.h"

namespace asterism::jobs {
namespace {

namespace json = boost::json;

constexpr size_t request_name_bytes_max = 128, sample_lines = 1000;

Result<std::string> short_text(const JsonCall& call, std::string_view name) {
  std::string text = call.text(name);
  if (text.empty() || text.size() > request_name_bytes_max || text.contains('/') || text.contains('\0'))
    return fail(ErrorCode::invalid_argument, "\"{}\" must be a name of 1 to {} bytes", name, request_name_bytes_max);
  return text;
}

Status read_files(const json::value& files, std::vector<Bytes>& into) {
  const auto malformed = fail(ErrorCode::invalid_argument, R"("files" must be [{{"content": base64}}])");
  if (!files.is_array()) return malformed;
  for (const json::value& each : files.get_array()) {
    const json::object* file = each.if_object();
    const json::value* content = file != nullptr ? file->if_contains("content") : nullptr;
    if (!content || !content->is_string()) return malformed;
    into.emplace_back();
    const std::string_view text = content->get_string();
    if (!text.empty() && !from_base64(text, into.back(), text.size())) return malformed;
  }
  return {};
}

/// `job` is a job or a schedule.
bool may_see(const std::optional<Principal>& sender, const auto& job) {
  return !sender || sender->role() == job.user() || sender->rights().superuser;
}

}  // namespace

std::vector<ServiceRoute> JobRoutes::routes() {
  const JsonRouter router(context_.http_guard);
  const auto route = [&](JsonRoute where, auto handler) {
    return router.route(std::move(where), [this, handler](const JsonCall& call) -> Task<Result<Bytes>> {
      if (Status reachable = group_.check_majority(); !reachable)
        return finished(Result<Bytes>(fail(reachable.error())));
      return (this->*handler)(call);
    });
  };
  const JsonMember id{"id"}, request{"request"}, user{"user"}, arguments{"arguments"}, files{"files"}, steps{"steps"};
  return {route({.path = "/jobs/run",
                 .members = {request, user, arguments, files},
                 .proven = true,
                 .act = {"RUN JOB", {}, {"id"}}},
                &JobRoutes::run),
          route({.path = "/jobs/retry", .members = {request, id}, .proven = true, .act = {"RETRY JOB", {"id"}}},
                &JobRoutes::retry),
          route({.path = "/jobs/sample", .members = {request, user, arguments}, .proven = true}, &JobRoutes::sample),
          route({.path = "/jobs/schedule",
                 .members = {request, user, steps},
                 .proven = true,
                 .act = {"SET SCHEDULE", {}, {"id"}}},
                &JobRoutes::schedule),
          route({.path = "/jobs/schedules"}, &JobRoutes::schedules),
          route({.path = "/jobs/stop", .members = {id}, .act = {"STOP SCHEDULE", {"id"}}}, &JobRoutes::stop),
          route({.path = "/jobs/list"}, &JobRoutes::list),
          route({.path = "/jobs/status", .members = {id}}, &JobRoutes::status),
          route({.path = "/jobs/logs", .members = {id}}, &JobRoutes::logs),
          route({.path = "/jobs/kill", .members = {id}, .act = {"KILL JOB", {"id"}}}, &JobRoutes::kill),
          route({.path = "/jobs/output", .members = {id}}, &JobRoutes::output)};
}

Result<JobRequest> JobRoutes::read_request(const JsonCall& call, const json::object& job) const {
  JobRequest request;
  TRY(request.request, short_text(call, "request"));
  if (call.sender) {
    request.user = request.owner = call.sender->role();
  } else {
    TRY(request.owner, short_text(call, "user"));
    if (context_.logins == nullptr) request.user = request.owner;
  }
  const json::value* arguments = job.if_contains("arguments");
  if (!arguments || !arguments->is_array() || !std::ranges::all_of(arguments->get_array(), &json::value::is_string))
    return fail(ErrorCode::invalid_argument, "\"arguments\" must be an array of texts");
  for (const json::value& argument : arguments->get_array()) request.arguments.emplace_back(argument.get_string());
  if (const json::value* files = job.if_contains("files")) TRY_STATUS(read_files(*files, request.files));
  return request;
}

Task<Result<proto::Submission>> JobRoutes::own_job(const JsonCall& call, JobGroup::Question question) {
  const json::value* id = call.body.if_contains("id");
  if (id == nullptr || !id->is_int64()) co_return fail(ErrorCode::invalid_argument, "\"id\" must be a number");
  if (!group_.exists()) co_return fail(ErrorCode::not_found, "there is no job {}", id->get_int64());
  CO_TRY(const Bytes answer, co_await group_.ask(question, static_cast<uint64_t>(id->get_int64())));
  proto::Submission found;
  if (!found.ParseFromString(answer)) co_return fail(ErrorCode::corrupt, "the job's record is malformed");
  if (!may_see(call.sender, found.job()))
    co_return fail(ErrorCode::unauthorized, "job {} belongs to another user", id->get_int64());
  co_return found;
}

Task<Result<proto::Schedule>> JobRoutes::own_schedule(const JsonCall& call, uint64_t id) {
  CO_TRY(const auto all, co_await group_.schedules());
  const auto found = std::ranges::find(all, id, &proto::Schedule::id);
  if (found == all.end()) co_return fail(ErrorCode::not_found, "there is no schedule {}", static_cast<int64_t>(id));
  if (!may_see(call.sender, *found)) co_return fail(ErrorCode::unauthorized, "schedule {} belongs to another user", id);
  co_return *found;
}

Task<Result<Bytes>> JobRoutes::start(JobRequest request) {
  const auto permit = co_await planning_.acquire();
  CO_TRY(const Submitted submitted, co_await submit_job(context_, group_, std::move(request)));
  if (submitted.id == 0) co_return R"({"state":"skipped"})";
  co_return json::serialize(json::object{
      {"id", submitted.id}, {"warnings", json::array(submitted.warnings.begin(), submitted.warnings.end())}});
}

Task<Result<Bytes>> JobRoutes::run(const JsonCall& call) {
  CO_TRY(JobRequest request, read_request(call, call.body));
  CO_TRY(const Spec spec, parse_spec(request.arguments, request.owner));
  if (spec.every_ms != 0) co_return co_await start_schedule(call, std::vector{std::move(request)});
  co_return co_await start(std::move(request));
}

Task<Result<Bytes>> JobRoutes::start_schedule(const JsonCall& call, std::vector<JobRequest> steps) {
  if (!steps.empty()) {
    CO_TRY(const Spec first, parse_spec(steps[0].arguments, steps[0].owner));
    if (first.amends != 0) {
      CO_TRY(const proto::Schedule amended, co_await own_schedule(call, first.amends));
      for (JobRequest& step : steps) {
        step.user = amended.user();
        step.owner = amended.owner();
      }
    }
  }
  const auto permit = co_await planning_.acquire();
  CO_TRY(const Submitted added, co_await add_schedule(context_, group_, std::move(steps)));
  co_return json::serialize(
      json::object{{"schedule", added.id}, {"warnings", json::array(added.warnings.begin(), added.warnings.end())}});
}

Task<Result<Bytes>> JobRoutes::schedule(const JsonCall& call) {
  const json::value* written = call.body.if_contains("steps");
  if (!written || !written->is_array() || !std::ranges::all_of(written->get_array(), &json::value::is_object))
    co_return fail(ErrorCode::invalid_argument, R"("steps" must be an array of objects with "arguments" and "files")");
  std::vector<JobRequest> steps;
  for (const json::value& step : written->get_array()) {
    CO_TRY(steps.emplace_back(), read_request(call, step.get_object()));
  }
  co_return co_await start_schedule(call, std::move(steps));
}

Task<Result<Bytes>> JobRoutes::schedules(const JsonCall& call) {
  CO_TRY(const auto all, co_await group_.schedules());
  json::array summaries;
  for (const proto::Schedule& each : all)
    if (may_see(call.sender, each)) summaries.push_back(summary_of(each, context_.clock.wall_now()));
  co_return json::serialize(json::object{{"schedules", std::move(summaries)}});
}

Task<Result<Bytes>> JobRoutes::stop(const JsonCall& call) {
  const json::value* id = call.body.if_contains("id");
  if (id == nullptr || !id->is_int64()) co_return fail(ErrorCode::invalid_argument, "\"id\" must be a number");
  CO_TRY(proto::Schedule found, co_await own_schedule(call, static_cast<uint64_t>(id->get_int64())));
  CO_TRY_STATUS(co_await group_.change(proto::Change::STOP_SCHEDULE, found.id()));
  found.set_stopped(true);
  co_return json::serialize(summary_of(found, context_.clock.wall_now()));
}

Task<Result<Bytes>> JobRoutes::retry(const JsonCall& call) {
  CO_TRY(std::string name, short_text(call, "request"));
  CO_TRY(const auto before, co_await own_job(call, JobGroup::Question::submission));
  const proto::Job& job = before.job();
  if (job.state() == proto::Job::RUNNING) co_return fail(ErrorCode::already_exists, "job {} still runs", job.id());
  if (job.has_run())
    co_return fail(ErrorCode::invalid_argument, "job {} is a run of schedule {}, which retries by itself", job.id(),
                   job.run().schedule());
  JobRequest request{std::move(name), job.user(), job.owner(), {job.arguments().begin(), job.arguments().end()}};
  request.files.assign(before.files().contents().begin(), before.files().contents().end());
  co_return co_await start(std::move(request));
}

Task<Result<Bytes>> JobRoutes::sample(const JsonCall& call) {
  const auto permit = co_await planning_.acquire();
  CO_TRY(JobRequest request, read_request(call, call.body));
  CO_TRY(const auto samples, co_await sample_inputs(context_, request, sample_lines));
  json::array inputs;
  CO_TRY(const Spec spec, parse_spec(request.arguments, request.owner));
  for (const auto& [piece, lines] : samples.pieces)
    inputs.push_back(
        json::object{{"name", piece.path().empty() ? spec.inputs[piece.input()].text() : to_utf8(piece.path())},
                     {"lines", to_base64(lines)},
                     {"piece", to_base64(piece.SerializeAsString())}});
  co_return json::serialize(
      json::object{{"inputs", std::move(inputs)}, {"headers", to_base64(samples.files.SerializeAsString())}});
}

Task<Result<Bytes>> JobRoutes::list(const JsonCall& call) {
  json::array summaries;
  if (group_.exists()) {
    CO_TRY(const auto jobs, co_await group_.jobs());
    for (auto job = jobs.rbegin(); job != jobs.rend(); ++job)
      if (may_see(call.sender, *job)) summaries.push_back(summary_of(*job, context_.clock.wall_now()));
  }
  co_return json::serialize(json::object{{"jobs", std::move(summaries)}});
}

Task<Result<Bytes>> JobRoutes::status(const JsonCall& call) {
  CO_TRY(const auto found, co_await own_job(call));
  co_return co_await group_.ask(JobGroup::Question::status, found.job().id());
}

Task<Result<Bytes>> JobRoutes::logs(const JsonCall& call) {
  CO_TRY(const auto found, co_await own_job(call));
  co_return co_await group_.ask(JobGroup::Question::logs, found.job().id());
}

Task<Result<Bytes>> JobRoutes::kill(const JsonCall& call) {
  CO_TRY(const auto found, co_await own_job(call));
  if (found.job().state() != proto::Job::KILLED)
    CO_TRY_STATUS(co_await group_.change(proto::Change::KILL, found.job().id()));
  co_return co_await group_.ask(JobGroup::Question::status, found.job().id());
}

Task<Result<Bytes>> JobRoutes::output(const JsonCall& call) {
  CO_TRY(const auto found, co_await own_job(call));
  const proto::Job& job = found.job();
  if (job.state() != proto::Job::SUCCEEDED || !job.output().starts_with('/'))
    co_return fail(ErrorCode::invalid_argument, "job {} has written no files", job.id());
  CO_TRY(const Spec spec, spec_of(job));
  if (spec.compress) co_return fail(ErrorCode::invalid_argument, "the output of job {} is compressed", job.id());
  constexpr uint32_t parts_max = 100;
  const uint32_t parts = job.reduces() > 0 ? job.reduces() : job.maps();
  Bytes text;
  for (uint32_t part = 0; part < std::min(parts, parts_max) && text.size() <= preview_bytes_max; ++part) {
    CO_TRY(const auto reader,
           co_await context_.neighbours.files->open(job.user(), job.output() + "/" + part_name(spec, part)));
    CO_TRY(const Bytes more, co_await reader->read(0, preview_bytes_max + 1 - text.size()));
    text += more;
  }
  const bool whole = text.size() <= preview_bytes_max && parts <= parts_max;
  text.resize(text.rfind('\n') + 1);
  co_return json::serialize(json::object{{"text", to_utf8(text)}, {"whole", whole}});
}

}  // namespace asterism::jobs
