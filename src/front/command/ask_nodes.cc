#include "front/command/ask_nodes.h"

#include <boost/json.hpp>

#include "engine/base/contains.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/http/http_guard.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr Duration decide_limit = 25s, relay_limit = 3s;
constexpr double start_seconds = 10;  // after which the others know of a node if they can reach it

Result<boost::json::object> object_of(Result<HttpResponse> response) {
  if (!response) return fail(std::move(response).error());
  std::string_view said(response->body);
  if (said.ends_with('\n')) said.remove_suffix(1);
  const bool is_refused = response->status == 401 || response->status == 403;
  if (is_refused && is_server_chosen()) return fail(ErrorCode::unauthorized, "{}", printable(said.substr(0, 200)));
  if (is_refused) return fail(ErrorCode::unauthorized, "the request needs read access to the node's folder");
  if (response->status == 409) return fail(ErrorCode::already_exists, "{}", printable(said.substr(0, 4000)));
  if (response->status != 200)
    return fail(ErrorCode::internal, "it answered {} {}: {}", response->status, http_reason(response->status),
                printable(said.substr(0, response->status == 503 ? 4000 : 200)));
  auto value = parse_json_object(response->body);
  if (!value) return fail(ErrorCode::corrupt, "its answer is no JSON object");
  return std::move(*value);
}

Task<void> ask(Network& network, HttpCall call, Result<boost::json::object>& out) {
  out = object_of(co_await http_call(network, std::move(call)));
}

/// Unless the call has a login of its own.
void show_proof(const NodeConfig& config, HttpCall& call) {
  for (const auto& [name, value] : call.headers)
    if (name == "Authorization") return;
  std::ranges::move(headers_for(config), std::back_inserter(call.headers));
}

const boost::json::object nothing_told;

Result<boost::json::object> unanswered() { return fail(ErrorCode::timeout, "it did not answer in time"); }

Result<boost::json::object> ask_freshest(const std::vector<NodeAnswer>& answers, const char* target, Duration limit) {
  const NodeAnswer* fresh = freshest_answer(answers);
  return fresh ? ask_node(fresh->config, {.target = target, .limit = limit}) : unanswered();
}

}  // namespace

HttpHeaders proof_headers(const NodeConfig& config) {
  HttpHeaders headers;
  if (is_remote(config) && server_login()) headers.push_back(login_header(*server_login()));
  if (const auto secret = read_secret(config)) headers.push_back(folder_secret_header(*secret));
  return headers;
}

HttpHeaders headers_for(const NodeConfig& config) {
  return config.authentication ? proof_headers(config) : HttpHeaders();
}

const boost::json::object& NodeAnswer::told() const { return status ? *status : nothing_told; }

StatusQuestion::StatusQuestion(RealCore& core, std::vector<NodeConfig> configs) : tasks_(core.executor()) {
  for (NodeConfig& config : configs) answers_.push_back({config, running_process(config), unanswered()});
  for (NodeAnswer& answer : answers_) {
    auto tls = asking_tls(core, answer.config);
    if (!tls) {
      answer.status = fail(std::move(tls).error());
      continue;
    }
    Network& network = *tls ? *networks_.emplace_back(std::move(*tls)) : core.network();
    HttpCall call{.to = answer.config.http(), .target = "/status"};
    call.limit = is_remote(answer.config) && !is_called_down(answer.config) ? remote_limit : local_limit;
    show_proof(answer.config, call);
    tasks_.spawn(ask(network, std::move(call), answer.status));
  }
}

StatusQuestion::~StatusQuestion() { tasks_.cancel(); }

Result<HttpResponse> call_node(const NodeConfig& config, HttpCall call) {
  RealCore core;
  TRY(const std::unique_ptr<Network> tls, asking_tls(core, config));
  call.to = config.http();
  show_proof(config, call);
  return *run_task(core, http_call(tls ? *tls : core.network(), std::move(call)));
}

Result<boost::json::object> ask_node(const NodeConfig& config, HttpCall call) {
  return object_of(call_node(config, std::move(call)));
}

Result<boost::json::object> post_to_node(const NodeConfig& config, const std::string& target, Duration limit,
                                         const std::string& body) {
  return ask_node(config, {.method = HttpMethod::post, .target = target, .body = body, .limit = limit});
}

Status post_to_cluster(const std::string& data, const std::string& target, const boost::json::object& body) {
  TRY(const auto answers, ask_status(data));
  Status last = fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  for (const NodeAnswer& answer : answers) {
    // A node can be rebuilding until a dead one is removed.
    const std::string state = text_member(answer.told(), "state");
    if (state != "serving" && state != "rebuilding") continue;
    auto done = post_to_node(answer.config, target, decide_limit, boost::json::serialize(body));
    if (done) return {};
    last = fail(done.error());
    if (done.error().code == ErrorCode::already_exists) break;
  }
  return last;
}

std::optional<boost::json::object> change_under_way(const std::vector<NodeAnswer>& answers) {
  const boost::json::object* fresh = freshest(answers);
  const boost::json::value* change = fresh ? fresh->if_contains("change") : nullptr;
  if (!change || !change->is_object()) return std::nullopt;
  double rate = 0;
  for (const NodeAnswer& answer : answers) rate += real_member(answer.told(), "load.move_mib_s");
  boost::json::object out = change->get_object();
  out["moved_mib_s"] = rate;
  return out;
}

static bool has_just_started(const boost::json::object& status) {
  return status.contains("uptime_s") && real_member(status, "uptime_s") <= start_seconds;
}

static bool serves(const NodeAnswer& answer) { return text_member(answer.told(), "state") == "serving"; }

static bool calls_down(const NodeAnswer& judge, const NodeAnswer& judged) {
  const boost::json::object& member = listed_member(judge.told(), judged.config.name);
  return serves(judge) && member.contains("up") && !flag_member(member, "up");
}

/// Whether another node that serves still takes it for down, though it has just been started. Later that is no matter
/// of its start but of the network.
static bool is_awaited(const NodeAnswer& answer, const std::vector<NodeAnswer>& all) {
  return has_just_started(*answer.status) &&
         std::ranges::any_of(all, [&](const NodeAnswer& other) { return calls_down(other, answer); });
}

static std::vector<NodeAnswer> ask_once(const std::vector<NodeConfig>& configs) {
  RealCore core;
  StatusQuestion question(core, configs);
  core.run_until([&] { return question.done(); }, StatusQuestion::limit);
  return question.answers();
}

/// Whether a node of this machine has missed its short limit, and no other node says that it is down.
static bool may_be_busy(const NodeAnswer& answer, const std::vector<NodeAnswer>& all) {
  return !answer.status && answer.status.error().code == ErrorCode::timeout && !is_remote(answer.config) &&
         std::ranges::none_of(all, [&](const NodeAnswer& other) { return calls_down(other, answer); });
}

Result<std::vector<NodeAnswer>> ask_status(const std::string& data) {
  TRY(const std::vector<NodeConfig> configs, nodes_to_ask(data));
  std::vector<NodeAnswer> answers = ask_once(configs);
  const bool asks_again =
      std::ranges::any_of(answers, [&](const NodeAnswer& answer) { return may_be_busy(answer, answers); });
  return asks_again ? ask_once(configs) : answers;
}

std::vector<std::string> broken_links(const std::vector<NodeAnswer>& answers) {
  const auto is_settled = [](const NodeAnswer& answer) { return serves(answer) && !has_just_started(*answer.status); };
  std::vector<std::string> links;
  for (const NodeAnswer& from : answers) {
    std::vector<std::string> unreached;
    for (const NodeAnswer& to : answers)
      if (is_settled(from) && is_settled(to) && calls_down(from, to)) unreached.push_back(to.config.name);
    if (!unreached.empty())
      links.push_back(fmt::format("{} cannot reach {}", from.config.name, fmt::join(unreached, ", ")));
  }
  return links;
}

bool reaches_majority(const boost::json::object& status) { return flag_member(status, "metadata.majority"); }

/// Whether its process runs and talks to the other nodes, and does not listen for HTTP yet.
static bool waits_for_metadata(const NodeAnswer& answer, const boost::json::object* fresh) {
  if (!answer.process || fresh == nullptr || answer.status.error().code == ErrorCode::timeout) return false;
  return flag_member(listed_member(*fresh, answer.config.name), "up");
}

static bool is_subject(const boost::json::object& change, const std::string& name) {
  return text_member(change, "node") == name || contains(strings_member(change, "nodes"), name);
}

bool is_about(const boost::json::object& change, const std::string& name) {
  return is_subject(change, name) || contains(strings_member(change, "machines"), name);
}

const boost::json::object& listed_member(const boost::json::object& status, const std::string& name) {
  for (const boost::json::object& member : objects_in(status, "nodes"))
    if (text_member(member, "name") == name) return member;
  return nothing_told;
}

bool is_member(const boost::json::object& status, const std::string& name) {
  return !listed_member(status, name).empty();
}

/// By its own answer, or else by what the freshest node knows of it.
static bool steps_aside(const NodeAnswer& answer, const boost::json::object* fresh) {
  if (answer.status) return flag_member(*answer.status, "load.sick.steps_aside");
  return fresh != nullptr && listed_member(*fresh, answer.config.name).contains("steps_aside");
}

static const char* state_of_node(const NodeAnswer& answer, const std::vector<NodeAnswer>& all) {
  const boost::json::object* fresh = freshest(all);
  if (!answer.status && steps_aside(answer, fresh)) return "sick";
  if (!answer.status) return answer.up_elsewhere ? "up" : waits_for_metadata(answer, fresh) ? "starting" : "down";
  if (text_member(*answer.status, "state") == "left") return "left";
  if (fresh != nullptr && is_subject(object_member(*fresh, "change"), answer.config.name)) {
    const std::string what = text_member(*fresh, "change.what");
    if (what != "rebalance") return what == "decommission" || what == "remove" ? "leaving" : "joining";
  }
  for (const char* word : {"draining", "drained", "full"})
    if (text_member(*answer.status, "state") == word) return word;
  if (steps_aside(answer, fresh)) return "sick";
  return text_member(*answer.status, "state") == "serving" && !is_awaited(answer, all) ? "up" : "starting";
}

const char* state_word(const NodeAnswer& answer, const std::vector<NodeAnswer>& all) {
  const char* own = state_of_node(answer, all);
  const bool is_drained = own == std::string_view("drained");
  if (!is_drained && own != std::string_view("up")) return own;
  for (const NodeAnswer& further : answer.further)
    if (const char* other = state_of_node(further, all); other != std::string_view(own))
      return is_drained || other == std::string_view("drained") ? "draining" : other;
  return own;
}

Result<boost::json::object> ask_problems(const std::vector<NodeAnswer>& answers) {
  return ask_freshest(answers, "/problems", is_server_chosen() ? StatusQuestion::remote_limit : 2s);
}

Result<boost::json::object> ask_holdings(const std::vector<NodeAnswer>& answers) {
  std::vector<NodeAnswer> able = answers;
  std::erase_if(able, [](const NodeAnswer& answer) { return answer.config.is_further(); });
  return ask_freshest(able, "/holdings", is_server_chosen() ? StatusQuestion::remote_limit : 2s);
}

void add_other_members(std::vector<NodeAnswer>& answers) {
  const boost::json::object* fresh = freshest(answers);
  if (fresh == nullptr) return;
  const boost::json::object status = *fresh;  // a copy, since the answers grow
  for (const boost::json::object& member : objects_in(status, "nodes")) {
    NodeConfig config = member_config(answers.front().config, member);
    if (std::ranges::any_of(answers, [&](const NodeAnswer& known) { return known.config.name == config.name; }))
      continue;
    if (!is_remote(config)) {
      config.data_folder.resize(config.data_folder.rfind('/') + 1);
      config.data_folder += config.name;
    }
    answers.push_back({std::move(config), std::nullopt, fail(ErrorCode::not_found, "its folder is not on this machine"),
                       member.contains("up_for_others") || flag_member(member, "up")});
  }
  if (!is_server_chosen()) return;
  std::erase_if(answers,
                [&](const NodeAnswer& answer) { return !answer.status && !is_member(status, answer.config.name); });
  std::ranges::sort(answers, {}, [](const NodeAnswer& answer) { return answer.config.id; });
}

void add_relayed_status(std::vector<NodeAnswer>& answers) {
  if (std::ranges::none_of(answers, &NodeAnswer::up_elsewhere)) return;
  const boost::json::object loads = ask_freshest(answers, "/load", relay_limit).value_or(boost::json::object());
  for (NodeAnswer& answer : answers) {
    const boost::json::value* load = answer.up_elsewhere ? loads.if_contains(answer.config.name) : nullptr;
    if (load == nullptr || !load->is_object()) continue;
    boost::json::object status{{"load", *load}};
    for (const char* name : {"state", "uptime_s"})
      if (const boost::json::value* value = load->get_object().if_contains(name)) status[name] = *value;
    answer.status = std::move(status);
  }
}

const NodeAnswer* freshest_answer(const std::vector<NodeAnswer>& answers) {
  const NodeAnswer* best = nullptr;
  std::pair<int64_t, bool> best_rank{-1, false};
  for (const NodeAnswer& answer : answers) {
    // A node that left knows no news, and a relayed status has none.
    if (!answer.status || answer.up_elsewhere || text_member(*answer.status, "state") == "left") continue;
    const std::pair rank{integer_member(*answer.status, "metadata.applied"), reaches_majority(*answer.status)};
    if (rank > best_rank) {
      best = &answer;
      best_rank = rank;
    }
  }
  return best;
}

const boost::json::object* freshest(const std::vector<NodeAnswer>& answers) {
  const NodeAnswer* answer = freshest_answer(answers);
  return answer != nullptr ? &*answer->status : nullptr;
}

Result<boost::json::object> status_of_cluster(const std::string& data) {
  TRY(const auto answers, ask_status(data));
  const boost::json::object* fresh = freshest(answers);
  if (!fresh) return fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  return *fresh;
}

std::string text_member(const boost::json::object& object, std::string_view name) {
  return printable(exact_text_member(object, name));
}

std::vector<std::string> texts_member(const boost::json::object& object, std::string_view name) {
  std::vector<std::string> texts = strings_member(object, name);
  for (std::string& text : texts) text = printable(text);
  return texts;
}

}  // namespace asterism
