#include "front/command/route_client.h"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"

namespace asterism {

constexpr Duration route_probe_limit = 3s, route_round_pause = 100ms;
constexpr size_t route_answer_bytes_max = 64 << 20, route_answer_depth_max = 200, route_excerpt_bytes = 200;

struct RouteClient::Attempt {
  enum class Outcome : uint8_t {
    decided,    // done, or refused for good
    unreached,  // the node is down or frozen
    absent,     // the node lacks the route
    not_done,   // the node could not do it now
    failed,     // the node answered, and may have done it
    lost,       // the node did not answer, and may have done it
  };
  Outcome outcome;
  Result<boost::json::object> result;
};

Result<RouteClient> RouteClient::open(RealCore& core, const std::string& data, RouteService service) {
  TRY(std::vector<NodeConfig> configs, nodes_to_ask(data));
  // Some routes need ports that only a machine's first node has.
  std::erase_if(configs, [](const NodeConfig& node) { return node.is_further() || node.place.is_witness; });
  std::vector<OpenedNode> nodes;
  Error unreadable{ErrorCode::unavailable, "the cluster names no machine"};
  for (NodeConfig& config : configs) {
    if (auto tls = asking_tls(core, config))
      nodes.push_back({std::move(config), std::move(*tls)});
    else
      unreadable = tls.error();
  }
  if (nodes.empty()) return fail(unreadable);
  if (service.stopped.empty()) service.stopped = no_node_runs(data);
  return RouteClient(core.network(), std::move(nodes), std::move(service));
}

RouteClient::Attempt RouteClient::read_response(const HttpResponse& response) {
  using enum Attempt::Outcome;
  boost::json::error_code malformed;
  boost::json::parse_options parsing;
  parsing.max_depth = route_answer_depth_max;
  boost::json::value answer = boost::json::parse(response.body, malformed, {}, parsing);
  const bool is_transient = response.status == 503;
  if (!answer.is_object()) {
    if (response.status == 404) return {absent, fail(ErrorCode::unsupported, "{}", service_.absent)};
    std::string words = printable(without_line_end(response.body).substr(0, route_excerpt_bytes));
    if (service_.tells_status) words = fmt::format("the node answered {}: {}", response.status, words);
    // A node that has just restarted may have a newer secret than the one that was read.
    return {is_transient || answered_ ? failed : decided, fail(ErrorCode::invalid_argument, "{}", words)};
  }
  answered_ = true;
  exact_answer_ = response.body;
  if (response.status == 200) return {decided, std::move(answer.get_object())};
  const std::string code = text_member(answer.get_object(), "code");
  Error error{ErrorCode::invalid_argument, text_member(answer.get_object(), "error")};
  if (code == to_string(ErrorCode::not_found)) error.code = ErrorCode::not_found;
  if (!is_transient) return {decided, fail(error)};
  error.code = ErrorCode::unavailable;
  return {code == to_string(ErrorCode::unavailable) ? not_done : failed, fail(error)};
}

Task<RouteClient::Attempt> RouteClient::ask(const OpenedNode& node, const RouteCall& call) {
  using enum Attempt::Outcome;
  Network& network = node.tls ? *node.tls : *plain_;
  // A frozen node accepts connections, and would keep a call that no other node may then be given.
  if (!call.repeatable) {
    const auto alive =
        co_await http_call(network, {.to = node.config.http(), .target = "/healthz", .limit = route_probe_limit});
    if (!alive) co_return Attempt{unreached, fail(alive.error())};
  }
  HttpCall request{.to = node.config.http(),
                   .method = call.method,
                   .target = call.path,
                   .limit = call.limit,
                   .response_bytes_max = route_answer_bytes_max};
  request.headers = proof_headers(node.config);
  if (call.method != HttpMethod::get) {
    request.headers.emplace_back("Content-Type", "application/json");
    request.body = call.exact_body.empty() ? boost::json::serialize(call.body) : call.exact_body;
  }
  const auto response = co_await http_call(network, std::move(request));
  if (response) co_return read_response(*response);
  const bool is_down = response.error().code == ErrorCode::unavailable;
  co_return Attempt{is_down ? unreached : lost, fail(response.error())};
}

bool RouteClient::goes_on(const Attempt& attempt, const RouteCall& call) const {
  using enum Attempt::Outcome;
  if (attempt.outcome == unreached || attempt.outcome == absent) return true;
  if (attempt.outcome == lost) return call.repeatable;
  if (attempt.outcome == decided || service_.first_answer_counts) return false;
  return attempt.outcome == not_done || call.repeatable;
}

Task<Result<boost::json::object>> RouteClient::call(RouteCall call) {
  using enum Attempt::Outcome;
  Executor& executor = co_await current_executor();
  const Instant until = executor.now() + call.patience;
  const bool is_patient = call.patience > 0s;
  while (true) {
    Error last{ErrorCode::unavailable, service_.stopped};
    bool may_recover = false;
    for (size_t tried = 0; tried < nodes_.size(); ++tried, current_ = (current_ + 1) % nodes_.size()) {
      Attempt attempt = co_await ask(nodes_[current_], call);
      if (!goes_on(attempt, call)) co_return std::move(attempt.result);
      const Error& error = attempt.result.error();
      if (is_patient && executor.now() >= until)
        co_return fail(ErrorCode::unavailable, "the cluster does not answer: {}", error.message);
      if (attempt.outcome != unreached && attempt.outcome != lost) last = error;
      // Nodes that are down are waited for only if the cluster has been seen running.
      if (attempt.outcome != absent && (attempt.outcome != unreached || answered_)) may_recover = true;
    }
    if (!is_patient || !may_recover) co_return fail(last);
    co_await sleep_for(route_round_pause);
  }
}

}  // namespace asterism
