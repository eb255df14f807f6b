#include "node/member_requests.h"

#include <boost/json.hpp>
#include <set>

#include "engine/base/hash.h"
#include "engine/cluster/verdict_watch.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "node/machine_changes.h"

namespace asterism {

namespace {

constexpr size_t longest_text = 64;

const char* const bad_request = "the body must be a JSON object with the settings of the node\n";
const char* const bad_setting = "the body must be a JSON object with the strings name and value\n";

std::optional<std::string> text_of(const boost::json::object& object, const char* name) {
  const boost::json::value* value = object.if_contains(name);
  if (value == nullptr || !value->is_string()) return std::nullopt;
  std::string text(value->get_string());
  if (text.empty() || text.size() > longest_text) return std::nullopt;
  return text;
}

std::optional<uint32_t> number_of(const boost::json::object& object, const char* name, int64_t most) {
  const boost::json::value* value = object.if_contains(name);
  if (value == nullptr || !value->is_int64()) return std::nullopt;
  const int64_t number = value->get_int64();
  if (number < 1 || number > most) return std::nullopt;
  return static_cast<uint32_t>(number);
}

}  // namespace

std::optional<NodeConfig> read_joining_machine(const boost::json::object& object) {
  const auto id = number_of(object, "id", UINT32_MAX - 1);
  const auto name = text_of(object, "name"), address = text_of(object, "address");
  const auto datacenter = text_of(object, "datacenter"), rack = text_of(object, "rack");
  const auto rpc = number_of(object, "rpc", UINT16_MAX), cql = number_of(object, "cql", UINT16_MAX),
             http = number_of(object, "http", UINT16_MAX);
  const auto cores = object.contains("cores") ? number_of(object, "cores", cores_max) : 1;
  if (!cores || id > UINT32_MAX - *cores) return std::nullopt;
  if (!id || !name || !address || !datacenter || !rack || !rpc || !cql || !http) return std::nullopt;
  NodeConfig check;
  for (auto& [port, face] : check.faces) face.port = 0;
  check.cores = *cores;
  check.id = NodeId{*id};
  check.name = *name;
  check.address = *address;
  check.place = {*datacenter, *rack};
  if (object.contains("witness") && object.at("witness") == true) check.make_witness();
  check.rpc_port = static_cast<uint16_t>(*rpc);
  check.faces.at("cql").port = static_cast<uint16_t>(*cql);
  check.http_port = static_cast<uint16_t>(*http);
  check.seeds = {check.as_member()};
  if (!check_node_config(check)) return std::nullopt;
  return check;
}

NodeInfo joiner_of(const NodeConfig& config) {
  NodeInfo node;
  node.id = config.id;
  node.name = config.name;
  node.host = config.address;
  node.rpc_port = config.rpc_port;
  node.endpoints = {{"cql", config.cql().port}, {"http", config.http_port}};
  node.place = config.place;
  return node;
}

namespace {

Task<Status> carry_out(Node& node, MemberAction action, const boost::json::object& object, Instant deadline) {
  const bool lose_data = object.contains("lose_data") && object.at("lose_data") == true;
  if (action == MemberAction::add) {
    const auto joiner = read_joining_machine(object);
    if (!joiner) co_return fail(ErrorCode::corrupt, "{}", bad_request);
    NodeId replaces;
    if (object.contains("replaces")) {
      const auto name = text_of(object, "replaces");
      if (!name) co_return fail(ErrorCode::corrupt, "{}", bad_request);
      CO_TRY(replaces, find_machine(node.cluster(), *name));
    }
    // This route is for nodes in the same folder.
    MachineJoin join{.first = *joiner,
                     .replaces = replaces,
                     .lose_data = lose_data,
                     .free_bytes = node.verdict_watch().free_bytes()};
    CO_TRY(std::ignore, co_await add_machine(node, std::move(join), deadline));
    co_return Status();
  }
  if (action == MemberAction::rebalance) co_return co_await node.rebalance(deadline);
  const auto name = text_of(object, "name");
  if (!name) co_return fail(ErrorCode::corrupt, "{}", bad_request);
  CO_TRY(const NodeId id, find_machine(node.cluster(), *name));
  if (action == MemberAction::remove) co_return co_await decommission_machine(node, id, lose_data, deadline);
  if (action == MemberAction::remove_dead) co_return co_await remove_dead_machine(node, id, lose_data, deadline);
  if (action == MemberAction::give_up) co_return co_await give_up_machine(node, id, lose_data, deadline);
  co_return co_await cancel_machine(node, id, deadline);
}

}  // namespace

const char* to_string(MemberAction action) {
  switch (action) {
    case MemberAction::add:
      return "add";
    case MemberAction::remove:
      return "remove";
    case MemberAction::remove_dead:
      return "remove_dead";
    case MemberAction::give_up:
      return "give_up";
    case MemberAction::cancel:
      return "cancel";
    case MemberAction::rebalance:
      return "rebalance";
  }
  return "unknown";
}

static HttpResponse answer_of(const Status& done) {
  if (done) return HttpResponse::json(200, R"({"ok":true})");
  switch (done.error().code) {
    case ErrorCode::corrupt:
      return HttpResponse::text(400, done.error().message);
    case ErrorCode::already_exists:
    case ErrorCode::invalid_argument:
    case ErrorCode::not_found:
    case ErrorCode::unsupported:
      return HttpResponse::text(409, done.error().message + "\n");
    default:
      return HttpResponse::text(503, done.error().to_string() + "\n");
  }
}

Task<HttpResponse> change_members(Node& node, Executor& executor, MemberAction action, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, bad_request);
  co_return answer_of(co_await carry_out(node, action, *body, executor.now() + decide_limit));
}

Task<HttpResponse> recover_groups(Node& node, Executor& executor, HttpRequest request) {
  constexpr Duration recover_limit = 30s;
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, "the body must be a JSON object\n");
  const boost::json::value* lose_data = body->if_contains("lose_data");
  std::vector<Problem> stuck;
  const Status recovered =
      co_await node.recover(lose_data != nullptr && *lose_data == true, stuck, executor.now() + recover_limit);
  if (!recovered) {
    std::string text =
        recovered.error().message + ": repeat the command. It has begun with these, which the log names too:";
    // The rest of a problem's text names the command.
    for (const Problem& problem : stuck) text += " " + problem.what.substr(0, problem.what.rfind(". To ")) + ".";
    co_return HttpResponse::text(503, text + "\n");
  }
  boost::json::array groups;
  for (const Problem& problem : stuck) groups.push_back({{"service", problem.service}, {"what", problem.what}});
  co_return HttpResponse::json(200, boost::json::serialize(boost::json::object{{"groups", std::move(groups)}}));
}

Task<HttpResponse> balance_page(Node& node, Executor& executor) {
  const BalanceOutlook outlook = co_await node.balance(executor.now() + decide_limit);
  const ClusterState& cluster = node.cluster();
  std::map<NodeId, std::set<int64_t>> last;
  boost::json::array steps, nodes;
  const auto name_of = [&](NodeId id) {
    const NodeInfo* known = cluster.node(id);
    return known != nullptr ? known->name : std::string();
  };
  const auto share_of = [](const LoadShares& load, NodeId id) {
    const auto found = load.shares.find(id);
    return found != load.shares.end() ? found->second : 1;
  };
  for (const BalanceStep& step : outlook.steps) {
    last[step.node] = {step.tokens.begin(), step.tokens.end()};
    steps.emplace_back(name_of(step.node));
  }
  for (const auto& [id, share] : outlook.before) {
    const NodeInfo* known = cluster.node(id);
    size_t moved = 0;
    if (auto changed = last.find(id); changed != last.end() && known != nullptr)
      for (int64_t token : known->tokens) moved += !changed->second.contains(token);
    const auto after = outlook.after.find(id);
    nodes.push_back({{"name", name_of(id)},
                     {"machine_name", cluster.machine_name(id)},
                     {"share", share},
                     {"share_after", after != outlook.after.end() ? after->second : share},
                     {"load_share", share_of(outlook.load_before, id)},
                     {"load_share_after", share_of(outlook.load_after, id)},
                     {"tokens_moved", moved}});
  }
  Bytes ring;
  ByteWriter out(ring);
  for (const auto& [token, id] : cluster.ring().tokens()) {
    out.u64_be(static_cast<uint64_t>(token));
    out.u32_be(id.value);
  }
  const boost::json::object answer{{"ring", fmt::format("{:016x}", xxh3(ring))},
                                   {"unevenness", unevenness(outlook.before)},
                                   {"unevenness_after", unevenness(outlook.after)},
                                   {"load_mean", outlook.load_before.mean},
                                   {"load_matters", outlook.load_before.matters()},
                                   {"load_excess", outlook.load_before.excess()},
                                   {"load_excess_after", outlook.load_after.excess()},
                                   {"nodes", std::move(nodes)},
                                   {"steps", std::move(steps)}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

Task<HttpResponse> reset_password(Node& node, Executor& executor, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  if (!node.config().authentication) co_return HttpResponse::text(409, "the cluster has no logins\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, "the body must be a JSON object\n");
  auto verifier = parse_verifiers(exact_text_member(*body, "verifier"));
  if (!verifier) co_return HttpResponse::text(400, verifier.error().message + "\n");
  const RoleChange change{.name = exact_text_member(*body, "name"),
                          .password = std::move(verifier->password),
                          .other_password = std::move(verifier->other_password)};
  const auto changed = co_await node.metadata().propose(AccessState::section_name, AccessState::alter(change),
                                                        executor.now() + decide_limit);
  const Status outcome = changed ? Status() : fail(changed.error());
  node.audit().change(login_name(request), request.from, "RESET PASSWORD " + change.name, outcome);
  co_return answer_of(outcome);
}

Task<HttpResponse> change_setting(Node& node, Executor& executor, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, bad_setting);
  auto name = text_of(*body, "name"), value = text_of(*body, "value");
  if (!name || !value) co_return HttpResponse::text(400, bad_setting);
  co_return answer_of(co_await node.set(std::move(*name), std::move(*value), executor.now() + decide_limit));
}

}  // namespace asterism
