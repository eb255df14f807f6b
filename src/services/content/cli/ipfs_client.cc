#include "services/content/cli/ipfs_client.h"

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {

namespace {

/// A node is silent while it looks for a block among its peers.
constexpr Duration ipfs_silence_limit = 10min, ipfs_probe_limit = 3s;

std::unexpected<Error> ipfs_refusal(BytesView answer) {
  const auto parsed = parse_json_object(answer);
  const std::string words = parsed ? text_member(*parsed, "Message") : "";
  return fail(ErrorCode::invalid_argument, "{}", words.empty() ? without_line_end(answer) : words);
}

/// A node may also ask for a login, or limit requests.
bool is_of_asterism(const HttpResponse& version) {
  if (version.status == 200) return version.body.contains(R"("Commit":"asterism")");
  return version.status == 401 || version.status == 429 || version.status == 503;
}

template <class T>
Result<T> blame_ipfs_node(const std::string& node, Result<T> result) {
  if (result) return result;
  return fail(result.error().code, "node {} has stopped answering ({}): repeat the command", node,
              result.error().message);
}

Task<Status> send_ipfs_upload(HttpClientExchange& exchange, const std::function<Result<Bytes>()>& upload) {
  while (true) {
    CO_TRY(Bytes piece, upload());
    // After a failed write, the answer tells why.
    if (piece.empty() || !co_await exchange.write(std::move(piece))) co_return Status();
  }
}

}  // namespace

IpfsClient::IpfsClient(RealCore& core, std::string data, std::string user, OpenedService service)
    : core_(&core),
      data_(std::move(data)),
      user_(std::move(user)),
      boundary_(fmt::format("{:016x}{:016x}", core.random().next(), core.random().next())),
      service_(std::move(service)) {}

Result<IpfsClient> IpfsClient::open(RealCore& core, const std::string& data, std::string user) {
  TRY(OpenedService service, open_service(core, data, "ipfs_api", "serve no IPFS: see --services and --ipfs-api-port"));
  return IpfsClient(core, data, std::move(user), std::move(service));
}

std::string IpfsClient::gateway() const {
  const Address address = service_.nodes[current_].service_address("ipfs_gateway");
  return fmt::format("{}://{}", service_.tls ? "https" : "http", address.to_string());
}

Task<Result<std::unique_ptr<HttpClientExchange>>> IpfsClient::begin(const IpfsCall& call) {
  std::string target = fmt::format("/api/v0/{}?stream-channels=true", call.command);
  for (const auto& [name, value] : call.query) target += fmt::format("&{}={}", name, percent_encode(value));
  if (call.command.starts_with("asterism/")) target += "&user=" + percent_encode(user_);
  Network& network = service_.tls ? *service_.tls : core_->network();
  for (size_t tried = 0; tried < service_.nodes.size(); ++tried, current_ = (current_ + 1) % service_.nodes.size()) {
    const NodeConfig& node = service_.nodes[current_];
    HttpCall request{.to = node.service_address("ipfs_api"),
                     .method = HttpMethod::post,
                     .target = "/api/v0/version",
                     .headers = headers_for(node),
                     .limit = ipfs_probe_limit};
    // A frozen node accepts connections, and would keep the call.
    const Result<HttpResponse> version = co_await http_call(network, request);
    if (!version) continue;
    if (!is_of_asterism(*version))
      co_return fail(ErrorCode::unavailable,
                     "another program, such as Kubo, has {}, so the nodes serve no IPFS: restart them with "
                     "--ipfs-api-port and --ipfs-port",
                     request.to.to_string());
    request.target = target;
    request.limit = ipfs_silence_limit;
    if (call.upload) request.headers.emplace_back("Content-Type", "multipart/form-data; boundary=" + boundary_);
    const HttpFraming framing = call.upload ? HttpFraming::chunked : HttpFraming::known;
    co_return co_await HttpClientExchange::begin(network, std::move(request), framing);
  }
  co_return fail(ErrorCode::unavailable, "{}", no_node_runs(data_));
}

Task<Status> IpfsClient::bytes(IpfsCall call, std::function<Status(BytesView)> take) {
  CO_TRY(const std::unique_ptr<HttpClientExchange> exchange, co_await begin(call));
  const std::string& node = service_.nodes[current_].name;
  if (call.upload) CO_TRY_STATUS(co_await send_ipfs_upload(*exchange, call.upload));
  CO_TRY(HttpResponse head, blame_ipfs_node(node, co_await exchange->finish()));
  while (true) {
    CO_TRY(const Bytes piece, blame_ipfs_node(node, co_await exchange->read()));
    if (piece.empty()) break;
    if (head.status == 200) CO_TRY_STATUS(take(piece));
    if (head.status != 200) head.body += piece;
  }
  if (head.status != 200) co_return ipfs_refusal(head.body);
  std::ranges::move(exchange->take_trailer(), std::back_inserter(head.headers));
  if (const std::string* late = head.header("X-Stream-Error")) co_return ipfs_refusal(*late);
  co_return Status();
}

Task<Status> IpfsClient::lines(IpfsCall call, std::function<void(const boost::json::object&)> take) {
  Bytes begun;
  const auto take_whole_lines = [&](BytesView piece) -> Status {
    begun += piece;
    BytesView rest = begun;
    for (size_t end = rest.find('\n'); end != BytesView::npos; rest.remove_prefix(end + 1), end = rest.find('\n')) {
      const auto line = parse_json_object(rest.substr(0, end));
      if (!line) return fail(ErrorCode::corrupt, "the node's answer is no JSON");
      take(*line);
    }
    begun.erase(0, begun.size() - rest.size());
    return {};
  };
  CO_TRY_STATUS(co_await bytes(std::move(call), take_whole_lines));
  co_return begun.empty() ? Status() : take_whole_lines("\n");
}

Task<Result<boost::json::object>> IpfsClient::last_line(IpfsCall call) {
  boost::json::object last;
  CO_TRY_STATUS(co_await lines(std::move(call), [&](const boost::json::object& line) { last = line; }));
  co_return last;
}

}  // namespace asterism
