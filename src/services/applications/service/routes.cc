#include "services/applications/service/routes.h"

#include "engine/base/base64.h"
#include "engine/runtime/slices.h"
#include "services/applications/effects.h"
#include "services/applications/erlang/term_json.h"
#include "services/applications/objects/reports.h"
#include "services/applications/settings.h"

namespace asterism::applications {

namespace {

constexpr Duration route_limit = 15s, call_limit = 30s, inspect_limit = 1s, target_limit = 3s;
constexpr Duration listen_limit = 1s, listen_again_after = 100ms;
/// From here on JSON is read and written in slices.
constexpr size_t large_body_bytes = 8 << 10, large_outcome_weight = 256 << 10;

int application_status_of(const Error& error) {
  using enum ErrorCode;
  if (error.code == unauthorized) return 403;
  return error.code == invalid_argument || error.code == too_large || error.code == not_found ? 409 : 503;
}

Term member_of(const Term& map, std::string_view name) {
  const Term* found = map.find(name);
  return found != nullptr ? *found : Term();
}

const char* state_word(const Record& record) {
  if (record.wish == Record::Wish::failed) return "failed";
  if (record.wish == Record::Wish::stop) return record.holder ? "stopping" : "stopped";
  if (record.holder && record.must_leave()) return "moving";
  if (record.ready == record.version()) return "running";
  return record.holder && !record.error.empty() ? "restarting" : "starting";
}

/// A line of JSON. What JSON cannot hold as it is, is added in base64.
Result<Term> exported_entry(const Bytes& key, const Bytes& encoded) {
  TRY(const Term value, decode_term(encoded));
  const auto json = term_to_exact_json(value);
  const bool is_exact = json && term_from_json(*json).value_or(Term::tuple({})) == value;
  std::vector<std::pair<Term, Term>> members{{Term::binary("key"), Term::binary(key)}, {Term::binary("value"), value}};
  if (!is_utf8(key)) members.emplace_back(Term::binary("key_base64"), Term::binary(to_base64(key)));
  if (!is_exact) members.emplace_back(Term::binary("value_erlang"), Term::binary(to_base64(encoded)));
  return Term::binary(term_to_json(Term::map(std::move(members))));
}

}  // namespace

Instant Routes::deadline() const { return context_.executor.now() + route_limit; }

std::vector<ServiceRoute> Routes::all() {
  const auto roll_back = [this](Asked asked) { return change(command::RollBack{asked.name, asked.user}); };
  const auto start = [this](Asked asked) { return change(command::Start{asked.name, asked.user}); };
  const auto stop = [this](Asked asked) { return change(command::Stop{asked.name, asked.user}); };
  const auto remove = [this](Asked asked) { return change(command::Remove{asked.name, asked.user}); };
  const Action actions[] = {
      {"deploy", Permission::create, true, {{"release"}}, [this](Asked asked) { return deploy(std::move(asked)); }},
      {"rollback", Permission::create, true, {}, roll_back},
      {"start", Permission::alter, true, {}, start},
      {"listen", Permission::alter, true, {}, [this](Asked asked) { return listen(std::move(asked)); }},
      {"stop", Permission::alter, false, {}, stop},
      {"move", Permission::alter, false, {{"node"}}, [this](Asked asked) { return move(std::move(asked)); }},
      {"remove", Permission::drop, true, {}, remove},
      {"inspect", Permission::read, false, {}, [this](Asked asked) { return inspect(std::move(asked)); }},
      {"state",
       Permission::read,
       true,
       {{"prefix"}, {"after"}},
       [this](Asked asked) { return state(std::move(asked)); }},
      {"objects",
       Permission::read,
       true,
       {{"key"}, {"after"}},
       [this](Asked asked) { return show_objects(std::move(asked)); }},
      {"call",
       Permission::write,
       true,
       {{"function"}, {"arguments"}},
       [this](Asked asked) { return call(std::move(asked)); }},
  };
  const std::map<std::string_view, std::string_view> audited_actions{
      {"deploy", "DEPLOY APPLICATION"}, {"rollback", "ROLL BACK APPLICATION"}, {"start", "START APPLICATION"},
      {"stop", "STOP APPLICATION"},     {"move", "MOVE APPLICATION"},          {"remove", "REMOVE APPLICATION"}};
  const JsonRouter router(context_.http_guard, {.status_of = application_status_of, .checks_origin_only = true});
  std::vector<ServiceRoute> routes{
      router.route({.path = "/applications", .method = HttpMethod::get}, std::bind_front(&Routes::list, this))};
  for (const Action& action : actions) {
    JsonRoute route{
        .path = fmt::format("/applications/{}", action.path), .members = action.members, .proven = action.runs_code};
    route.members.push_back({"name"});
    if (const auto act = audited_actions.find(action.path); act != audited_actions.end())
      route.act = {act->second, {"name", "node"}};
    routes.push_back(router.route(std::move(route), std::bind_front(&Routes::serve, this, action)));
  }
  return routes;
}

Task<Result<Bytes>> Routes::serve(const Action& action, JsonCall& call) {
  Asked asked{.user = call.sender ? call.sender->role() : "", .name = {}, .body = {}};
  // The router has read fractions and large integers inexactly.
  Result<Term> body;
  co_await in_slices_if(call.request.body.size() >= large_body_bytes,
                        [&] { body = term_from_json(call.request.body); });
  if (!node_) co_return fail(ErrorCode::unavailable, "this node runs no applications");
  CO_TRY(asked.body, std::move(body));
  if (!call.request.query.empty()) co_return fail(ErrorCode::invalid_argument, "the request must have no query");
  asked.name = member_of(asked.body, "name").text();
  const std::string_view application = action.path == "call" ? application_of(asked.name) : asked.name;
  CO_TRY_STATUS(check_application_name(application));
  const auto may = [&](Permission permission) { return is_permitted(context_, asked.user, permission, application); };
  // New code gets the state of the application that has its name.
  if (!may(action.permission) || (action.permission == Permission::create && !may(Permission::alter)))
    co_return fail(ErrorCode::unauthorized, "{} has no permission to {} {}", asked.user, action.path, application);
  CO_TRY(const Term outcome, co_await action.run(std::move(asked)));
  if (action.path != "call") co_return term_to_json(outcome);
  // Scripts may compare this answer as text, so its notation is part of the released interface.
  Result<std::string> json;
  co_await in_slices_if(outcome.weight() >= large_outcome_weight,
                        [&] { json = term_to_exact_json(outcome, FloatNotation::scientific); });
  if (!json) co_return fail(json.error().code, "the call has returned, but {}", json.error().message);
  co_return json;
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
                {"has_objects", Term::boolean(record.objects_id != 0)},
                {"state_keys", number(record.state_keys)},
                {"state_bytes", number(record.state_bytes)}});
}

Task<Result<Bytes>> Routes::list(const JsonCall& call) {
  CO_TRY(const RecordList listed, co_await registry_.ask(query::List{}, deadline()));
  const std::string user = call.sender ? call.sender->role() : "";
  std::vector<Term> applications, peers;
  for (const Record& record : listed.records)
    if (is_permitted(context_, user, Permission::read, record.name)) applications.push_back(describe(record));
  if (node_)
    for (std::string& peer : node_->erlang_nodes()) peers.push_back(Term::binary(std::move(peer)));
  co_return term_to_json(
      named({{"applications", Term::list(std::move(applications))}, {"erlang_nodes", Term::list(std::move(peers))}}));
}

Result<NodeId> Routes::find_node(const Term& name) const {
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (node.name == name.text()) return id;
  return fail(ErrorCode::invalid_argument, "the cluster has no node '{:.64}'", name.text());
}

Task<Result<Term>> Routes::deploy(Asked asked) {
  command::Deploy command{.name = asked.name, .user = asked.user, .release = {member_of(asked.body, "release")}};
  CO_TRY(const Release release, Release::from(command.release.map));
  for (size_t i = 0; i < release.files.items().size(); i += 2) {
    const std::string file(release.files[i].text());
    CO_TRY_STATUS(lua::check_syntax(file, release.files[i + 1].text()));
  }
  if (release.objects) command.objects_id = context_.random.between(1, INT64_MAX);
  if (!release.node.empty()) {
    CO_TRY(command.node, find_node(Term::binary(release.node)));
  }
  co_return co_await change(std::move(command));
}

Task<Result<Term>> Routes::move(Asked asked) {
  CO_TRY(const NodeId target, find_node(member_of(asked.body, "node")));
  if (!co_await context_.member.rpc.call(target, method::offer, {}, context_.executor.now() + target_limit))
    co_return fail(ErrorCode::invalid_argument, "{} is down or takes no applications",
                   context_.member.cluster.name_of(target));
  co_return co_await change(command::Move{.name = asked.name, .user = asked.user, .target = target});
}

Task<Result<Term>> Routes::change(Command command) {
  CO_TRY(const Record record, co_await registry_.propose(std::move(command), deadline()));
  co_return describe(record);
}

Task<Result<Term>> Routes::call(Asked asked) {
  const Term function = member_of(asked.body, "function"), arguments = member_of(asked.body, "arguments");
  if (!function.is(Term::Kind::binary) || !arguments.is(Term::Kind::list) || asked.name.size() > Term::atom_bytes_max)
    co_return fail(ErrorCode::invalid_argument, "a call needs a name, a function and an array of arguments");
  CO_TRY(Term result, co_await node_->servers().call(asked.name, Bytes(function.text()), arguments,
                                                     context_.executor.now() + call_limit));
  co_return Term::map({{Term::binary("result"), std::move(result)}});
}

/// A page of lines. `after` and `next` are a key in hexadecimal.
Task<Result<Term>> Routes::state(Asked asked) {
  query::Entries wanted{.name = asked.name, .prefix = Bytes(member_of(asked.body, "prefix").text())};
  if (const Term* after = asked.body.find("after")) {
    Bytes key;
    if (!from_hex(after->text(), key))
      co_return fail(ErrorCode::invalid_argument, "after must be the next of an answer");
    wanted.after = Term::binary(std::move(key));
  }
  CO_TRY(const StateEntries found, co_await registry_.ask(std::move(wanted), deadline()));
  std::vector<Term> lines;
  for (const auto& [key, value] : found.entries) {
    CO_TRY(lines.emplace_back(), exported_entry(key, value));
  }
  const Term next = lines.empty() ? Term::nil() : Term::binary(to_hex(found.entries.back().first));
  co_return named({{"lines", Term::list(std::move(lines))}, {"next", next}});
}

Task<Result<Term>> Routes::show_objects(Asked asked) {
  CO_TRY(const Record record, co_await registry_.ask(query::Find{asked.name}, deadline()));
  if (record.objects_id == 0)
    co_return fail(ErrorCode::invalid_argument, "{} has no objects: see asterism app deploy --objects", record.name);
  if (const Term* key = asked.body.find("key"))
    co_return co_await objects::show_object(objects_, record.objects_id, *key, deadline());
  const Term* after = asked.body.find("after");
  co_return co_await objects::list_objects(objects_, record.objects_id,
                                           after != nullptr ? std::optional(*after) : std::nullopt, deadline());
}

/// Answers when every node that is up serves the application's port.
Task<Result<Term>> Routes::listen(Asked asked) {
  const Instant until = deadline();
  CO_TRY(const Record record, co_await registry_.ask(query::Find{asked.name}, until));
  if (record.port == 0 || record.wish != Record::Wish::run)
    co_return fail(ErrorCode::invalid_argument, "{} has no port, or does not run", record.name);
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : context_.member.cluster.nodes()) nodes.push_back(id);
  std::string problems;
  for (const NodeId id : nodes) {
    const Status open = co_await listen_on(id, Fronts::announcement(record.port, record.name), until);
    if (open) continue;
    problems += fmt::format("{}{} cannot serve the port {}: {}", problems.empty() ? "" : "; ",
                            context_.member.cluster.name_of(id), record.port, open.error().message);
  }
  if (!problems.empty()) co_return fail(ErrorCode::invalid_argument, "{}", problems);
  co_return describe(record);
}

/// A node that is down or lacks the service is passed over. One that is silent or still starting is asked again.
Task<Status> Routes::listen_on(NodeId node, Bytes announcement, Instant until) {
  Member& member = context_.member;
  while (member.liveness.up(node)) {
    const auto answer =
        co_await member.rpc.call(node, method::front, announcement, context_.executor.now() + listen_limit);
    if (answer || answer.error().code == ErrorCode::unsupported) break;
    if (answer.error().code == ErrorCode::invalid_argument || context_.executor.now() >= until)
      co_return fail(answer.error());
    co_await sleep_for(listen_again_after);
  }
  co_return Status();
}

Task<Result<Term>> Routes::inspect(Asked asked) {
  CO_TRY(const Record record, co_await registry_.ask(query::Find{asked.name}, deadline()));
  Member& member = context_.member;
  std::multimap<int64_t, Term> by_time;
  Term instance = Term::nil();
  for (const NodeId id : member.nodes_up()) {
    const auto answer =
        co_await member.rpc.call(id, method::inspect, asked.name, context_.executor.now() + inspect_limit);
    const auto told = decode_term(answer.value_or(""));
    // The lines of a node that does not answer are left out.
    if (!told) continue;
    const Inspection inspection = Inspection::from(*told);
    for (const Term& line : inspection.lines) by_time.emplace(member_of(line, "time_us").number(), line);
    if (id == record.holder) instance = inspection.instance;
  }
  std::vector<Term> lines;
  for (const auto& [time, line] : by_time) lines.push_back(line);
  co_return named({{"application", describe(record)}, {"instance", instance}, {"lines", Term::list(std::move(lines))}});
}

}  // namespace asterism::applications
