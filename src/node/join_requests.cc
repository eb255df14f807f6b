#include "node/join_requests.h"

#include <boost/json.hpp>

#include "front/access/scram.h"
#include "front/http/json_members.h"
#include "front/http/url.h"
#include "front/service/node_environment.h"
#include "front/service/request_parts.h"
#include "node/machine_changes.h"
#include "node/member_requests.h"
#include "node/node_rpc.h"

namespace asterism {

namespace {

constexpr Duration signer_ask_limit = 2s;
constexpr size_t body_bytes_max = 16 << 10, text_bytes_max = 8 << 10;

Result<std::string> required_text(const boost::json::object& object, const char* name, bool must = true) {
  const boost::json::value* value = object.if_contains(name);
  if (value == nullptr && !must) return std::string();
  if (value == nullptr || !value->is_string() || value->get_string().size() > text_bytes_max)
    return fail(ErrorCode::corrupt, "the request must have a text {}", name);
  return std::string(value->get_string());
}

/// Exactly so many bytes.
Result<Bytes> bytes_of(const boost::json::object& object, const char* name, size_t size) {
  TRY(const std::string text, required_text(object, name));
  Bytes bytes;
  if (text.size() == 2 * size && from_hex(text, bytes)) return bytes;
  return fail(ErrorCode::corrupt, "{} must be {} bytes in hexadecimal digits", name, size);
}

Result<int64_t> required_number(const boost::json::object& object, const char* name) {
  const boost::json::value* value = object.if_contains(name);
  if (value != nullptr && value->is_int64()) return value->get_int64();
  return fail(ErrorCode::corrupt, "the request must have a number {}", name);
}

Result<boost::json::object> object_of(const HttpRequest& request) {
  if (request.body.size() <= body_bytes_max)
    if (auto body = parse_json_object(request.body)) return std::move(*body);
  return fail(ErrorCode::corrupt, "the body must be a JSON object of {} bytes at most", body_bytes_max);
}

Result<std::vector<std::string>> requested_host_names(const boost::json::object& body) {
  std::vector<std::string> names;
  const boost::json::value* list = body.if_contains("names");
  if (list == nullptr) return names;
  if (!list->is_array() || !std::ranges::all_of(list->get_array(), &boost::json::value::is_string))
    return fail(ErrorCode::corrupt, "names must be a list of texts");
  for (const boost::json::value& name : list->get_array()) names.emplace_back(name.get_string());
  return names;
}

/// The member that the request names in "replaces"; null if it names none.
Result<const NodeInfo*> replaced_member(const ClusterState& cluster, const boost::json::object& body) {
  TRY(const std::string name, required_text(body, "replaces", false));
  if (name.empty()) return nullptr;
  TRY(const NodeId id, find_machine(cluster, name));
  if (cluster.nodes().contains(id) || cluster.node(id)->place.is_witness) return cluster.node(id);
  return fail(ErrorCode::not_found, "the cluster has no node {}", name);
}

/// The members that the machine `id` contacts first.
boost::json::array contacts_for(const ClusterState& cluster, NodeId id) {
  // node.toml holds 1,000 members, the machine's own nodes included.
  constexpr size_t contacts_max = 1000 - cores_max;
  boost::json::array members;
  for (const auto& [member_id, member] : cluster.nodes()) {
    if (machine_of(member_id, member.place) == id || members.size() == contacts_max) continue;
    members.push_back({{"id", member_id.value},
                       {"name", member.name},
                       {"address", member.host},
                       {"rpc", member.rpc_port},
                       {"datacenter", member.place.datacenter},
                       {"rack", member.place.rack}});
    if (member.place.machine) members.back().get_object()["machine"] = member.place.machine.value;
  }
  return members;
}

/// How a machine enters the cluster.
struct JoinPlan {
  NodeId id;
  NodePlace place;     // unless the machine chooses another
  bool known = false;  // an earlier attempt has begun its change
  size_t cores = 1;    // the nodes that come now
};

Result<size_t> cores_to_take(const boost::json::object& body) {
  if (!body.contains("cores")) return 1;
  TRY(const int64_t cores, required_number(body, "cores"));
  if (cores < 1 || cores > cores_max) return fail(ErrorCode::corrupt, "cores must be from 1 to {}", cores_max);
  return static_cast<size_t>(cores);
}

/// `resumes`: the machine has claimed its token before. `place`: that of the member that is asked.
Result<JoinPlan> plan_join(const ClusterState& cluster, const JoinToken::Claim& claim, bool resumes,
                           const boost::json::object& body, const NodePlace& place) {
  std::vector<const NodeInfo*> members = cluster.all_nodes();
  std::erase_if(members, [](const NodeInfo* member) { return static_cast<bool>(member->place.machine); });
  const auto replaced = replaced_member(cluster, body);
  for (const NodeInfo* member : members)
    if (resumes && member->name == claim.name && member->host == claim.address && member != replaced.value_or(nullptr))
      return JoinPlan{.id = member->id,
                      .place = member->place,
                      .known = true,
                      .cores = cluster.nodes_of_machine(member->id).size()};
  if (!replaced) return fail(replaced.error());
  for (const NodeInfo* member : members) {
    if (member->name == claim.name && member == *replaced)
      return fail(ErrorCode::already_exists, "the node that replaces {} needs another --name", claim.name);
    if (member->name == claim.name)
      return fail(ErrorCode::already_exists,
                  "there is a node {0} already: choose another --name, or say --replace {0} if it is dead", claim.name);
    if (member != *replaced && is_same_ip_address(member->host, claim.address))
      return fail(ErrorCode::already_exists, "{} is the address of {}: choose another --address", claim.address,
                  member->name);
  }
  if (cluster.change() && (*replaced != nullptr || !cluster.check_may_join()))
    return fail(ErrorCode::already_exists, "one change of members at a time: try again when this one is over");
  TRY(const size_t cores, cores_to_take(body));
  return JoinPlan{
      .id = cluster.next_node(), .place = *replaced != nullptr ? (*replaced)->place : place, .cores = cores};
}

/// The member's node.toml, from which a joining machine takes the ports and settings of the services.
std::string shared_settings(NodeConfig own) {
  own.admin.clear();
  own.cores = 1;
  own.stretched = false;
  own.seeds = {own.as_member()};
  return format_node_config(own);
}

HttpResponse response_or_refusal(Result<HttpResponse> done) { return done ? std::move(*done) : refusal(done.error()); }

Status status_of(const Result<HttpResponse>& done) { return done ? Status() : Status(fail(done.error())); }

}  // namespace

/// A machine whose token fits.
struct JoinRequests::Joiner {
  std::string token;  // its id
  JoinToken::Claim claim;
  boost::json::object body;
};

JoinRequests::JoinRequests(Node& node, Executor& executor, const Clock& clock, NodeEnvironment& environment)
    : node_(node), executor_(executor), clock_(clock), environment_(environment) {}

void JoinRequests::add_routes(HttpRouter& router) {
  router.add(HttpMethod::get, "/join/authority", [this](HttpRequest request) { return authority(std::move(request)); });
  router.add(HttpMethod::post, "/join/settings", [this](HttpRequest request) { return settings(std::move(request)); });
  router.add(HttpMethod::post, "/join/begin", [this](HttpRequest request) { return begin(std::move(request)); });
}

void JoinRequests::add_token_routes(HttpRouter& router) {
  for (const char* what : {"add", "list", "drop"})
    router.add(HttpMethod::post, std::string("/tokens/") + what,
               [this, what](HttpRequest request) { return change_tokens(std::move(request), what); });
}

bool JoinRequests::may_try(const std::string& host) {
  const Instant now = executor_.now();
  if (tries_.size() >= addresses_max)
    std::erase_if(tries_, [&](const auto& entry) { return entry.second.full(now, tries_rate, tries_burst); });
  if (tries_.size() >= addresses_max && !tries_.contains(host)) return false;
  return tries_[host].take(now, tries_rate, tries_burst);
}

Result<JoinRequests::Joiner> JoinRequests::admit(const HttpRequest& request) {
  if (!is_same_origin(request)) return fail(ErrorCode::unauthorized, "no page may do this");
  if (!may_try(request.from.host)) return fail(ErrorCode::overloaded, "too many attempts to join: try again later");
  TRY(boost::json::object body, object_of(request));
  Joiner joiner;
  TRY(joiner.token, required_text(body, "id"));
  TRY(const Bytes secret, bytes_of(body, "secret", join_secret_bytes));
  TRY(const Bytes claim, bytes_of(body, "claim", join_secret_bytes));
  TRY(joiner.claim.name, required_text(body, "name"));
  TRY(joiner.claim.address, required_text(body, "address"));
  joiner.claim.claimant = hash_of_join_secret(claim);
  TRY_STATUS(node_.access().tokens().check(joiner.token, secret, joiner.claim.claimant, clock_.wall_now()));
  joiner.body = std::move(body);
  return joiner;
}

Task<HttpResponse> JoinRequests::authority(HttpRequest) {
  const auto authority = environment_.authority();
  if (!authority) co_return refusal(authority.error());
  const boost::json::object answer{{"cluster", node_.config().cluster_name}, {"authority", *authority}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

Task<HttpResponse> JoinRequests::settings(HttpRequest request) {
  auto joiner = admit(request);
  std::string what = "JOIN";
  Result<HttpResponse> done = fail(ErrorCode::internal, "");
  if (joiner) {
    what = fmt::format("JOIN {} AT {} WITH TOKEN {}", joiner->claim.name, joiner->claim.address, joiner->token);
    done = co_await give_settings(std::move(*joiner));
  } else {
    done = fail(joiner.error());
  }
  node_.audit().change("", request.from, what, status_of(done));
  co_return response_or_refusal(std::move(done));
}

Task<Status> JoinRequests::check_can_sign() {
  if (environment_.can_sign()) co_return Status{};
  std::string others;
  for (const auto& [id, member] : node_.cluster().nodes()) {
    if (id == node_.config().id || !node_.liveness().up(id)) continue;
    auto signs = co_await node_.rpc().call(id, rpc_method::node_signs, {}, executor_.now() + signer_ask_limit);
    if (!signs || signs->empty()) continue;
    others += (others.empty() ? "" : " or ") +
              fmt::format("{} ({})", member.name, Address{member.host, member.port("http")}.to_string());
  }
  if (others.empty())
    co_return fail(
        ErrorCode::invalid_argument,
        "no node that is up has the key of the cluster's authority (ca.key), so none can sign a certificate. "
        "Put it into the cluster's folder on the machine of one of them for as long as machines join");
  co_return fail(ErrorCode::invalid_argument,
                 "{} does not have the key of the cluster's authority (ca.key), so it cannot sign a certificate: join "
                 "by way of {}",
                 node_.config().name, others);
}

Task<Result<HttpResponse>> JoinRequests::give_settings(Joiner joiner) {
  const ClusterState& cluster = node_.cluster();
  const NodeConfig& own = node_.config();
  const JoinToken::Claim& claim = joiner.claim;
  if (own.is_further())
    co_return fail(ErrorCode::invalid_argument, "{} is one core of {}: join by way of that machine's HTTP port",
                   own.name, cluster.name_of(own.place.machine));
  if (own.place.is_witness)
    co_return fail(ErrorCode::invalid_argument, "{} is a witness: join by way of a machine with data", own.name);
  CO_TRY(const std::string authority, environment_.authority());
  CO_TRY(const std::string request, required_text(joiner.body, "request", !authority.empty()));
  const auto& tokens = node_.access().tokens().all();
  const auto token = tokens.find(joiner.token);
  const bool resumes = token != tokens.end() && token->second.claim_of(claim.claimant) != nullptr;
  CO_TRY(const JoinPlan plan, plan_join(cluster, claim, resumes, joiner.body, own.place));
  CO_TRY(const std::vector<std::string> host_names, requested_host_names(joiner.body));
  NodeConfig check = own;
  check.id = plan.id;
  check.name = claim.name;
  check.address = claim.address;
  check.cores = static_cast<uint32_t>(plan.cores);
  check.seeds = {check.as_member()};
  CO_TRY_STATUS(check_node_config(check));
  if (!authority.empty()) CO_TRY_STATUS(co_await check_can_sign());
  CO_TRY_STATUS(co_await node_.metadata().propose(AccessState::section_name,
                                                  JoinTokens::claim(joiner.token, claim, clock_.wall_now()),
                                                  executor_.now() + decide_limit));
  std::string certificate;
  if (!authority.empty()) {
    CO_TRY(certificate, environment_.sign(request, claim.name, claim.address, host_names));
  }
  const boost::json::object answer{{"id", plan.id.value},
                                   {"known", plan.known},
                                   {"cores", plan.cores},
                                   {"replaces", exact_text_member(joiner.body, "replaces")},
                                   {"cluster", own.cluster_name},
                                   {"authentication", own.authentication},
                                   {"cql", own.cql().port},
                                   {"http", own.http_port},
                                   {"rpc", own.rpc_port},
                                   {"datacenter", plan.place.datacenter},
                                   {"rack", plan.place.rack},
                                   {"witness", plan.place.is_witness},
                                   {"certificate", certificate},
                                   {"settings", shared_settings(own)},
                                   {"members", contacts_for(cluster, plan.id)}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

Task<HttpResponse> JoinRequests::begin(HttpRequest request) {
  auto joiner = admit(request);
  Result<NodeId> done;
  std::string what = "JOIN";
  if (joiner) {
    what =
        fmt::format("BEGIN TO JOIN {} AT {} WITH TOKEN {}", joiner->claim.name, joiner->claim.address, joiner->token);
    if (const std::string replaces = exact_text_member(joiner->body, "replaces"); !replaces.empty())
      what += " REPLACING " + replaces;
    done = co_await begin_joining(std::move(*joiner));
  } else {
    done = fail(joiner.error());
  }
  node_.audit().change("", request.from, what, done ? Status() : Status(fail(done.error())));
  co_return done ? HttpResponse::json(200, fmt::format(R"({{"ok":true,"id":{}}})", *done)) : refusal(done.error());
}

Task<Result<NodeId>> JoinRequests::begin_joining(Joiner joiner) {
  const auto& tokens = node_.access().tokens().all();
  const auto token = tokens.find(joiner.token);
  const JoinToken::Claim* claim = token == tokens.end() ? nullptr : token->second.claim_of(joiner.claim.claimant);
  if (claim == nullptr || *claim != joiner.claim)
    co_return fail(ErrorCode::unauthorized, "this machine did not ask for the settings of {} yet", joiner.claim.name);
  const boost::json::value* node = joiner.body.if_contains("node");
  const auto info = node != nullptr && node->is_object() ? read_joining_machine(node->get_object()) : std::nullopt;
  if (!info || info->name != claim->name || info->address != claim->address)
    co_return fail(ErrorCode::corrupt, "node must be the settings of {} at {}", claim->name, claim->address);
  const NodeInfo* known = node_.cluster().node(info->id);
  if (known != nullptr && known->name == info->name && known->host == info->address) co_return known->id;
  CO_TRY(const NodeInfo* replaced, replaced_member(node_.cluster(), joiner.body));
  const auto says = [&](const char* flag) { return joiner.body.contains(flag) && joiner.body.at(flag) == true; };
  MachineJoin join{.first = *info,
                   .replaces = replaced != nullptr ? replaced->id : NodeId{},
                   .lose_data = says("lose_data"),
                   .any_id = says("any_id")};
  if (const int64_t free = integer_member(joiner.body, "free_bytes"); free > 0) join.free_bytes = free;
  co_return co_await add_machine(node_, std::move(join), executor_.now() + decide_limit);
}

Task<HttpResponse> JoinRequests::change_tokens(HttpRequest request, const char* what) {
  auto body = object_of(request);
  if (!body) co_return refusal(body.error());
  const auto secret = required_text(*body, "secret");
  const auto deadline = executor_.now() + decide_limit;
  const std::string_view verb = what;
  std::string said = verb == "add" ? "CREATE JOIN TOKEN" : verb == "drop" ? "DROP JOIN TOKEN" : "LIST JOIN TOKENS";
  bool is_proven = secret && equal_in_constant_time(*secret, environment_.folder_secret());
  if (!is_proven) is_proven = co_await has_superuser_login(node_.http_guard(), request);
  if (!is_same_origin(request) || !is_proven) {
    Status refused = fail(missing_proof(node_.http_guard()));
    node_.audit().change(login_name(request), request.from, said, refused);
    co_return refusal(refused.error());
  }
  if (verb == "add" && !node_.config().advertise.empty())
    co_return HttpResponse::text(409, "the node runs with --advertise, so it stays the only node of its cluster\n");
  if (verb == "list") {
    auto list = token_list();
    co_return list ? HttpResponse::json(200, std::move(*list)) : refusal(list.error());
  }
  const auto id = required_text(*body, "id");
  if (!id) co_return refusal(id.error());
  Bytes command = JoinTokens::drop(*id);
  if (verb == "add") {
    const auto hash = bytes_of(*body, "hash", 32);
    const auto expires = required_number(*body, "expires_s"), uses = required_number(*body, "uses");
    if (!hash || !expires || !uses || *expires < 1 || *expires > join_expiry_most_s || *uses < 1 ||
        *uses > join_uses_max)
      co_return refusal({ErrorCode::corrupt, "a token needs a hash, expires_s and uses"});
    const WallTime now = clock_.wall_now();
    command =
        JoinTokens::add(*id, {*hash, WallTime{now.us + *expires * 1'000'000}, static_cast<uint32_t>(*uses), {}}, now);
  }
  auto done = co_await node_.metadata().propose(AccessState::section_name, std::move(command), deadline);
  const Status outcome = done ? Status() : Status(fail(done.error()));
  node_.audit().change(login_name(request), request.from, fmt::format("{} {}", said, *id), outcome);
  co_return outcome ? HttpResponse::json(200, R"({"ok":true})") : refusal(outcome.error());
}

Result<std::string> JoinRequests::token_list() const {
  boost::json::array tokens;
  const WallTime now = clock_.wall_now();
  for (const auto& [id, token] : node_.access().tokens().all()) {
    if (token.expires <= now) continue;
    boost::json::array machines;
    for (const JoinToken::Claim& claim : token.claims)
      machines.push_back({{"name", claim.name}, {"address", claim.address}});
    tokens.push_back({{"id", id},
                      {"expires_in_s", (token.expires.us - now.us) / 1'000'000},
                      {"uses_left", token.uses},
                      {"used_by", std::move(machines)}});
  }
  return boost::json::serialize(boost::json::object{{"tokens", std::move(tokens)}});
}

}  // namespace asterism
