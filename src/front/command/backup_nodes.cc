#include "front/command/backup_nodes.h"

#include "engine/base/utf8.h"
#include "engine/runtime/real/files.h"
#include "front/command/ask_nodes.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/service/operator_routes.h"

namespace asterism {

namespace {

constexpr size_t words_max = 2000;

Error refusal(const HttpResponse& response) {
  std::string_view said(response.body);
  if (said.ends_with('\n')) said.remove_suffix(1);
  std::string words = printable(cut_utf8(said, words_max));
  switch (response.status) {
    case 403:
      return {ErrorCode::unauthorized, std::move(words)};
    case 409:
      return {ErrorCode::invalid_argument, std::move(words)};
    case 429:
      return {ErrorCode::overloaded, std::move(words)};
    case 503:
      return {ErrorCode::unavailable, std::move(words)};
    default:
      return {ErrorCode::corrupt, fmt::format("it answered {}: {}", response.status, words)};
  }
}

/// A scheduled backup names its node's own folder: the folders beside that one may be of other clusters.
Result<std::vector<OpenedNode>> open_cluster_or_node(RealCore& core, const std::string& data) {
  if (is_server_chosen() || !file_exists(data + "/node.toml")) return open_cluster(core, data);
  std::vector<OpenedNode> alone(1);
  TRY(alone.front().config, load_node_config(data));
  TRY(alone.front().tls, asking_tls(core, alone.front().config));
  return alone;
}

}  // namespace

Result<std::unique_ptr<BackupNodes>> BackupNodes::open(RealCore& core, const std::string& data) {
  std::unique_ptr<BackupNodes> made(new BackupNodes());
  TRY(made->nodes_, open_cluster_or_node(core, data));
  for (const OpenedNode& node : made->nodes_)
    made->connections_.emplace_back(node.tls ? *node.tls : core.network(), core.clock());
  return made;
}

Task<Result<Bytes>> BackupNodes::post(size_t node, std::string target, Bytes body, Duration limit) {
  const OpenedNode& to = nodes_[node];
  auto secret = read_secret(to.config);
  if (!secret && !is_remote(to.config))
    co_return fail(ErrorCode::invalid_argument, "{} cannot be asked: {}", name(node), secret.error().message);
  HttpCall call;
  call.to = to.config.http();
  call.method = HttpMethod::post;
  call.target = std::move(target);
  call.headers = secret ? HttpHeaders{{OperatorRoutes::secret_header, *secret}} : headers_for(to.config);
  call.body = std::move(body);
  call.limit = limit;
  call.response_bytes_max = 256 << 20;
  auto response = co_await connections_[node].call(std::move(call));
  if (!response && response.error().code == ErrorCode::timeout)
    co_return fail(ErrorCode::timeout, "{} did not answer in time", name(node));
  if (!response) co_return fail(ErrorCode::closed, "{} does not answer: {}", name(node), response.error().message);
  if (response->status == 200) co_return std::move(response->body);
  co_return fail(refusal(*response));
}

Task<Result<Bytes>> BackupNodes::post_to_any(std::string target, Bytes body, Duration limit) {
  for (size_t node = 0; node < size(); ++node) {
    if (!is_remote(nodes_[node].config) && !running_process(nodes_[node].config)) continue;
    auto answer = co_await post(node, target, body, limit);
    if (answer || answer.error().code != ErrorCode::closed) co_return answer;
  }
  co_return fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
}

}  // namespace asterism
