#include "application/routes.h"

#include "application/effects.h"
#include "application/erlang/term_json.h"
#include "application/settings.h"

namespace asterism::application {

namespace {

constexpr Duration route_limit = 15s, call_limit = 30s, inspect_limit = 1s;

/// `code` tells clients the error's kind.
HttpResponse error_response(const Error& error) {
  using enum ErrorCode;
  const ErrorCode code = error.code;
  const int status = code == unauthorized                                                 ? 403
                     : code == invalid_argument || code == too_large || code == not_found ? 409
                                                                                          : 503;
  return HttpResponse::json(
      status,
      term_to_json(named({{"error", Term::binary(error.message)}, {"code", Term::binary(asterism::to_string(code))}})));
}

Term member_of(const Term& map, std::string_view name) {
  const Term* found = map.find(name);
  return found != nullptr ? *found : Term();
}

const char* state_word(const Record& record) {
  if (record.wish == Record::Wish::failed) return "failed";
  if (record.wish == Record::Wish::stop) return record.holder ? "stopping" : "stopped";
  if (record.holder && record.must_leave()) return "moving";
  return record.ready == record.version() ? "running" : "starting";
}

}  // namespace

Instant Routes::deadline() const { return context_.executor.now() + route_limit; }

std::vector<ServiceRoute> Routes::all() {
  using Kind = Request::Kind;
  const auto command = [this](Kind kind) {
    return [this, kind](Asked asked) { return change(kind, std::move(asked)); };
  };
  const Action actions[] = {
      {"deploy", Permission::create, true, {"release"}, [this](Asked asked) { return deploy(std::move(asked)); }},
      {"rollback", Permission::create, true, {}, command(Kind::roll_back)},
      {"start", Permission::alter, true, {}, command(Kind::start)},
      {"stop", Permission::alter, false, {}, command(Kind::stop)},
      {"move", Permission::alter, false, {"node"}, command(Kind::move)},
      {"remove", Permission::drop, true, {}, command(Kind::remove)},
      {"inspect", Permission::read, false, {}, [this](Asked asked) { return inspect(std::move(asked)); }},
      {"call",
       Permission::write,
       true,
       {"function", "arguments"},
       [this](Asked asked) { return call(std::move(asked)); }},
  };
  std::vector<ServiceRoute> routes{
      {HttpMethod::get, "/applications", [this](HttpRequest request) { return list(std::move(request)); }}};
  for (const Action& action : actions)
    routes.push_back({HttpMethod::post, fmt::format("/applications/{}", action.path),
                      [this, action](HttpRequest request) { return serve(action, std::move(request)); }});
  return routes;
}

Task<HttpResponse> Routes::serve(const Action& action, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  HttpGuard& guard = context_.http_guard;
  const auto sender = co_await (action.runs_code ? guard.proven_sender(request) : guard.sender(request));
  if (!sender) co_return sender.error();
  const auto check = [&]() -> Result<Asked> {
    if (!node_) return fail(ErrorCode::unavailable, "this node runs no applications");
    TRY(const Term body, term_from_json(request.body));
    if (!body.is(Term::Kind::map) || !request.query.empty())
      return fail(ErrorCode::invalid_argument, "the request must be a JSON object, without a query");
    for (size_t i = 0; i < body.items().size(); i += 2)
      if (const BytesView key = body[i].text(); key != "name" && std::ranges::count(action.members, key) == 0)
        return fail(ErrorCode::invalid_argument, "the member {:.64} is unknown", key);
    Asked asked{*sender ? (*sender)->role() : "", Bytes(member_of(body, "name").text()), body};
    const std::string_view application = action.path == "call" ? application_of(asked.name) : asked.name;
    TRY_STATUS(check_application_name(application));
    const auto may = [&](Permission permission) { return is_permitted(context_, asked.user, permission, application); };
    // New code gets the state of the application that has its name.
    if (may(action.permission) && (action.permission != Permission::create || may(Permission::alter))) return asked;
    return fail(ErrorCode::unauthorized, "{} has no permission to {} {}", asked.user, action.path, application);
  };
  auto asked = check();
  if (!asked) co_return error_response(asked.error());
  const auto outcome = co_await action.run(std::move(*asked));
  co_return outcome ? HttpResponse::json(200, term_to_json(*outcome)) : error_response(outcome.error());
}

Term Routes::describe(const Record& record) const {
  const auto number = [](uint64_t value) { return Term::integer(static_cast<int64_t>(value)); };
  return named({{"name", Term::binary(record.name)},
                {"state", Term::binary(state_word(record))},
                {"node", Term::binary(record.holder ? context_.member.cluster.name_of(record.holder) : "")},
                {"version", number(record.version())},
                {"epoch", number(record.epoch)},
                {"port", number(record.port)},
                {"user", Term::binary(record.user)},
                {"error", Term::binary(record.error)},
                {"state_keys", number(record.state_keys)},
                {"state_bytes", number(record.state_bytes)}});
}

Task<HttpResponse> Routes::list(HttpRequest request) {
  const auto sender = co_await context_.http_guard.sender(request);
  if (!sender) co_return sender.error();
  const auto records = co_await registry_.ask({Request::Kind::list}, deadline());
  if (!records) co_return error_response(records.error());
  std::vector<Term> applications, peers;
  for (const Term& each : records->items())
    if (const Record record = Record::from(each);
        is_permitted(context_, *sender ? (*sender)->role() : "", Permission::read, record.name))
      applications.push_back(describe(record));
  if (node_)
    for (std::string& peer : node_->erlang_nodes()) peers.push_back(Term::binary(std::move(peer)));
  co_return HttpResponse::json(200, term_to_json(named({{"applications", Term::list(std::move(applications))},
                                                        {"erlang_nodes", Term::list(std::move(peers))}})));
}

Result<NodeId> Routes::find_node(const Term& name) const {
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (node.name == name.text()) return id;
  return fail(ErrorCode::invalid_argument, "the cluster has no node '{:.64}'", name.text());
}

Task<Result<Term>> Routes::deploy(Asked asked) {
  Request command{Request::Kind::deploy, asked.name, {}, 0, asked.user, member_of(asked.body, "release")};
  CO_TRY(const Release release, Release::from(command.value));
  for (size_t i = 0; i < release.files.items().size(); i += 2)
    CO_TRY_STATUS(lua::check_syntax(Bytes(release.files[i].text()), release.files[i + 1].text()));
  if (!release.node.empty()) {
    CO_TRY(command.node, find_node(Term::binary(release.node)));
  }
  CO_TRY(const Term record, co_await registry_.propose(std::move(command), deadline()));
  co_return describe(Record::from(record));
}

Task<Result<Term>> Routes::change(Request::Kind kind, Asked asked) {
  Request command{kind, asked.name, {}, 0, asked.user};
  if (kind == Request::Kind::move) {
    CO_TRY(command.node, find_node(member_of(asked.body, "node")));
    if (!co_await context_.member.rpc.call(command.node, method::offer, {}, context_.executor.now() + 3s))
      co_return fail(ErrorCode::invalid_argument, "{} is down or runs no applications",
                     context_.member.cluster.name_of(command.node));
  }
  CO_TRY(const Term record, co_await registry_.propose(std::move(command), deadline()));
  co_return describe(Record::from(record));
}

Task<Result<Term>> Routes::call(Asked asked) {
  const Term function = member_of(asked.body, "function"), arguments = member_of(asked.body, "arguments");
  if (!function.is(Term::Kind::binary) || !arguments.is(Term::Kind::list) || asked.name.size() > Term::atom_bytes_max)
    co_return fail(ErrorCode::invalid_argument, "a call needs a name, a function and an array of arguments");
  CO_TRY(Term result, co_await node_->servers().call(asked.name, Bytes(function.text()), arguments,
                                                     context_.executor.now() + call_limit));
  co_return Term::map({{Term::binary("result"), std::move(result)}});
}

Task<Result<Term>> Routes::inspect(Asked asked) {
  CO_TRY(const Term stored, co_await registry_.ask({Request::Kind::record, asked.name}, deadline()));
  const Record record = Record::from(stored);
  Member& member = context_.member;
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : member.cluster.nodes())
    if (member.liveness.up(id)) nodes.push_back(id);
  std::multimap<int64_t, Term> by_time;
  Term instance = Term::nil();
  for (const NodeId id : nodes) {
    const auto answer =
        co_await member.rpc.call(id, method::inspect, asked.name, context_.executor.now() + inspect_limit);
    const auto told = decode_term(answer.value_or(""));
    if (!told) continue;
    for (const Term& line : (*told)[0].items()) by_time.emplace(member_of(line, "time_us").number(), line);
    if (id == record.holder) instance = (*told)[1];
  }
  std::vector<Term> lines;
  for (const auto& [time, line] : by_time) lines.push_back(line);
  co_return named({{"application", describe(record)}, {"instance", instance}, {"lines", Term::list(std::move(lines))}});
}

}  // namespace asterism::application
