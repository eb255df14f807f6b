#include "node/audit_trail.h"

#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "engine/runtime/io.h"
#include "engine/runtime/task_group.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "node/node.h"
#include "node/node_rpc.h"

namespace asterism {
namespace {

constexpr Duration trail_limit = 4s;
constexpr size_t subject_bytes_max = 256, reason_bytes_max = 1024;

boost::json::object object_in(BytesView text) { return parse_json_object(text).value_or(boost::json::object()); }

/// A flag that is set stands for itself by its name.
std::string words_for(std::span<const std::string_view> subjects, const boost::json::object& members) {
  std::string words;
  for (const std::string_view subject : subjects) {
    const boost::json::value* value = members.if_contains(subject);
    if (value == nullptr || value->is_null() || *value == false || *value == "") continue;
    const std::string text = *value == true       ? std::string(subject)
                             : value->is_string() ? std::string(value->get_string())
                                                  : boost::json::serialize(*value);
    words += fmt::format(" {}", cut_utf8(text, subject_bytes_max));
  }
  return words;
}

Status outcome_of(const HttpResponse& response) {
  if (response.status < 400) return {};
  std::string reason = exact_text_member(object_in(response.body), "error");
  if (reason.empty()) reason = cut_utf8(response.body, reason_bytes_max);
  if (reason.ends_with('\n')) reason.pop_back();
  return fail(response.status >= 500 ? ErrorCode::timeout : ErrorCode::invalid_argument, "{}", reason);
}

Task<HttpResponse> serve_audited(const HttpHandler& handler, const RouteAct& act, const Audit& audit, HttpGuard& guard,
                                 HttpRequest request) {
  const auto sender = co_await guard.sender(request);
  if (!sender) co_return sender.error();
  boost::json::object members = object_in(request.body);
  for (const auto& [name, value] : request.query)
    if (!members.contains(name)) members[name] = value == "true" ? boost::json::value(true) : boost::json::value(value);
  const std::string subjects = words_for(act.subjects, members);
  if (subjects.empty() && act.needs_subject) co_return co_await handler(std::move(request));
  AuditedAct line(audit, role_name(*sender), request.from, std::string(act.words) + subjects);
  HttpResponse response = co_await handler(std::move(request));
  if (line.end(outcome_of(response))) line.add_words(words_for(act.results, object_in(response.body)));
  co_return response;
}

Result<int64_t> number_parameter(const HttpRequest& request, std::string_view name, int64_t otherwise) {
  const std::string* text = request.parameter(name);
  if (text == nullptr) return otherwise;
  const auto number = parse_as<int64_t>(*text);
  if (!number) return fail(ErrorCode::corrupt, "{} must be a number", name);
  return *number;
}

Result<boost::json::object> query_in(const HttpRequest& request) {
  TRY(const int64_t lines, number_parameter(request, "lines", TrailQuery::lines_max));
  TRY(const int64_t since_us, number_parameter(request, "since_us", 0));
  if (lines < 0 || std::cmp_greater(lines, TrailQuery::lines_max))
    return fail(ErrorCode::corrupt, "lines must be from 0 to {}", TrailQuery::lines_max);
  const std::string* text = request.parameter("text");
  return boost::json::object{{"lines", lines}, {"since_us", since_us}, {"text", to_utf8(text != nullptr ? *text : "")}};
}

struct Gathered {
  std::multimap<int64_t, boost::json::value> lines{};  // by time
  std::set<std::string> silent{};
};

Task<void> gather_from(Node& node, NodeId member, Bytes query, Instant deadline, Gathered& into) {
  const std::string name = node.cluster().name_of(member);
  into.silent.insert(name);
  if (!node.liveness().answers(member)) co_return;
  const auto answer = co_await node.rpc().call(member, rpc_method::node_audit, std::move(query), deadline);
  boost::json::object part = object_in(answer.value_or(""));
  if (!part["lines"].is_array()) co_return;
  into.silent.erase(name);
  for (boost::json::value& line : part["lines"].get_array()) {
    if (!line.is_object()) continue;
    line.get_object()["node"] = name;
    into.lines.emplace(integer_member(line.get_object(), "at_us"), line);
  }
}

}  // namespace

HttpHandler audited(HttpHandler handler, RouteAct act, Audit audit, HttpGuard& guard) {
  if (act.words.empty()) return handler;
  return [handler = std::move(handler), act = std::move(act), audit = std::move(audit), &guard](HttpRequest request) {
    return serve_audited(handler, act, audit, guard, std::move(request));
  };
}

Task<HttpResponse> audit_trail_page(Node& node, Executor& executor, HttpRequest request) {
  const Result<boost::json::object> query = query_in(request);
  if (!query) co_return refusal(query.error());
  Gathered all;
  TaskGroup asking(executor);
  for (const auto& [id, member] : node.cluster().nodes())
    asking.spawn(gather_from(node, id, boost::json::serialize(*query), executor.now() + trail_limit, all));
  co_await asking.join();
  while (std::cmp_greater(all.lines.size(), integer_member(*query, "lines"))) all.lines.erase(all.lines.begin());
  boost::json::object page;
  boost::json::array& lines = page["lines"].emplace_array();
  for (auto& [at_us, line] : all.lines) lines.push_back(std::move(line));
  page["silent"] = boost::json::value_from(all.silent);
  co_return HttpResponse::json(200, boost::json::serialize(page));
}

Task<Result<Bytes>> serve_audit_trail(const NodeEnvironment* environment, Disk& disk, Bytes query) {
  if (environment == nullptr) co_return fail(ErrorCode::unsupported, "this node keeps no audit trail");
  const boost::json::object asked = object_in(query);
  const auto answer = std::make_shared<Bytes>();
  auto read = environment->trail_reader({.lines = static_cast<size_t>(integer_member(asked, "lines")),
                                         .since_us = integer_member(asked, "since_us"),
                                         .text = exact_text_member(asked, "text")});
  CO_TRY_STATUS(co_await run_blocking(disk, [answer, read = std::move(read)] {
    boost::json::object part;
    boost::json::array& lines = part["lines"].emplace_array();
    for (const TrailLine& line : read()) {
      boost::json::object shown{{"at_us", line.at_us}, {"time", line.time}};
      for (const auto& [name, value] : parse_audit_line(line.text))
        if (name != "event") shown[name] = value;
      lines.push_back(std::move(shown));
    }
    *answer = boost::json::serialize(part);
    return Status();
  }));
  co_return std::move(*answer);
}

}  // namespace asterism
