#include "services/content/rpc/server.h"

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/runtime/timeout.h"
#include "front/access/request_limits.h"
#include "services/content/rpc/add_options.h"
#include "services/content/rpc/call.h"
#include "services/content/rpc/pinning_api.h"

namespace asterism::content {

namespace rpc {
namespace {

constexpr std::string_view api_path = "/api/v0/";
constexpr size_t request_head_bytes_max = 64 << 10;  // a commit's message is in the query
constexpr size_t argument_lines_bytes_max = 8 << 20;
/// What an upload holds in its importer and its writer. Uploads get half of the service's memory.
constexpr uint64_t large_upload_bytes = 12 << 20, large_uploads_min = 4;

/// Whether a browser has sent it for a page from elsewhere. Other clients may use any host name. Of them only Node.js's
/// fetch tells its languages, and that sends no Sec-Fetch-Site.
bool is_from_foreign_page(const HttpRequest& request) {
  const std::string *host = request.header("Host"), *referer = request.header("Referer");
  const std::string* site = request.header("Sec-Fetch-Site");
  if (site != nullptr && *site != "none" && *site != "same-origin") return true;
  const auto refers_here = [&](const char* scheme) { return (*referer + '/').starts_with(scheme + *host + '/'); };
  if (referer != nullptr && (host == nullptr || !(refers_here("http://") || refers_here("https://")))) return true;
  if (is_same_origin(request)) return false;
  const bool is_node = request.header("Sec-Fetch-Mode") != nullptr && site == nullptr;
  return request.header("Origin") != nullptr || referer != nullptr ||
         (request.header("Accept-Language") != nullptr && !is_node);
}

const Command* command_named(std::string_view name) {
  for (const auto commands : {node_commands(), add_commands(), file_commands(), block_commands(), dag_commands(),
                              pin_commands(), name_commands(), mutable_commands(), version_commands()})
    if (const auto found = std::ranges::find(commands, name, &Command::name); found != commands.end()) return &*found;
  return nullptr;
}

/// `ipfs` uploads the arguments that it reads from its standard input.
Task<Status> read_argument_lines(Upload& upload, std::vector<std::string>& arguments) {
  CO_TRY(const std::optional<Part> part, co_await upload.next_part());
  if (!part) co_return Status();
  CO_TRY(const Bytes text, co_await upload.read_all(argument_lines_bytes_max, "the list of arguments"));
  for (BytesView rest = text; !rest.empty() && arguments.size() <= Command::many;) {
    BytesView line = take_until(rest, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty()) arguments.emplace_back(line);
  }
  co_return Status();
}

Task<Status> collect_arguments(const Command& command, const HttpRequest& request, Call& call) {
  constexpr ErrorCode invalid = ErrorCode::invalid_argument;
  for (const auto& [name, value] : request.query)
    if (name == "arg" && command.arguments_max > 0) call.arguments.push_back(value);
  if (command.upload.empty() && call.upload.is_multipart() && call.arguments.size() < command.arguments_max)
    CO_TRY_STATUS(co_await read_argument_lines(call.upload, call.arguments));
  if (call.arguments.empty() && command.arguments_min > 0)
    co_return fail(invalid, "argument {:?} is required", command.required);
  if (const size_t count = call.arguments.size(); count < command.arguments_min || count > command.arguments_max)
    co_return fail(invalid, "expected {} argument(s), got {}",
                   std::clamp(count, command.arguments_min, command.arguments_max), count);
  if (!command.upload.empty() && !call.upload.is_multipart())
    co_return fail(invalid, "file argument '{}' is required", command.upload);
  co_return Status();
}

Task<Status> run_in_time(const Command& command, Call& call) {
  if (command.needs) CO_TRY_STATUS(call.caller.check_pins(*command.needs));
  const Duration limit = std::min<Duration>(call.options.duration("timeout", 0s), std::chrono::years(1));
  if (limit == 0s) co_return co_await command.run(call);
  const Executor& executor = call.repository.context.executor;
  const Instant deadline = executor.now() + limit;
  const Status outcome = co_await with_deadline(deadline, command.run(call));
  // kubo-rpc-client knows a timeout by these words.
  if (!outcome && executor.now() >= deadline) co_return fail(ErrorCode::timeout, "context deadline exceeded");
  co_return outcome;
}

Task<Status> run_audited(const Command& command, Call& call, Address from) {
  constexpr std::string_view audited[] = {"asterism/prune", "block/rm",   "files/rm", "key/gen",
                                          "key/import",     "key/rename", "key/rm",   "name/publish",
                                          "pin/rm",         "pin/update", "repo/gc",  "routing/put"};
  if (std::ranges::count(audited, command.name) == 0) co_return co_await run_in_time(command, call);
  AuditedAct act(call.repository.context.audit, role_name(call.caller.role), std::move(from),
                 fmt::format("IPFS {} {}", command.name, fmt::join(call.arguments, " ")));
  co_return act.end(co_await run_in_time(command, call));
}

}  // namespace
}  // namespace rpc

class RpcServer::Dispatcher {
 public:
  explicit Dispatcher(Repository& repository) : repository_(repository) {}

  Status listen(const Address& address) {
    TRY(auto listener, context_.clients.listen(address));
    context_.log.info("clients of Kubo's RPC are served at {}", listener->local_address().to_string());
    HttpRouter router;
    pinning_.emplace(repository_);
    router.set_stream("/", [this](HttpExchange& exchange) { return serve(exchange); });
    HttpServerOptions options;
    options.limits.head_bytes_max = rpc::request_head_bytes_max;
    options.traffic = &context_.traffic;
    http_ = std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router),
                                         context_.log.child("rpc"), options);
    return {};
  }

  void stop() {
    http_.reset();
    pinning_.reset();
  }

  void report(MetricsPage& page) const {
    page.gauge("asterism_ipfs_rpc_connections", "Open connections of clients of Kubo's RPC.",
               http_ ? static_cast<double>(http_->connection_count()) : 0);
    for (const auto& [name, counts] : counts_) {
      page.counter("asterism_ipfs_rpc_calls_total", "Calls of Kubo's RPC.", counts.calls, {{"command", name}});
      page.counter("asterism_ipfs_rpc_errors_total", "Calls of Kubo's RPC that ran and failed.", counts.errors,
                   {{"command", name}});
    }
  }

 private:
  struct Counts {
    uint64_t calls = 0, errors = 0;
  };

  /// The caller, or the answer that refuses the request.
  Task<std::expected<Caller, HttpResponse>> admit(const HttpRequest& request) {
    if (rpc::is_from_foreign_page(request))
      co_return std::unexpected(rpc::error_response(403, "no page from elsewhere may do this"));
    if (request.method != HttpMethod::post && !rpc::PinningApi::serves(request.path)) {
      HttpResponse refusal = rpc::error_response(405, "the RPC takes only POST");
      refusal.headers.emplace_back("Allow", "POST");
      co_return std::unexpected(std::move(refusal));
    }
    CO_TRY(std::optional<Principal> role, co_await context_.http_guard.sender(request));
    if (role && !limits_.take(role->role(), context_.executor.now()))
      co_return std::unexpected(
          rpc::error_response(429, fmt::format("role {} has made more than its requests_per_second", role->role())));
    co_return Caller{.role = std::move(role)};
  }

  /// The API's token is a role's name, a colon and its password.
  Task<Status> serve_pinning(HttpExchange& exchange) {
    constexpr std::string_view bearer = "Bearer ";
    HttpRequest request = exchange.request();
    for (auto& [name, value] : request.headers)
      if (folded(name) == "authorization" && value.starts_with(bearer) && value.contains(':'))
        value = "Basic " + to_base64(value.substr(bearer.size()));
    auto caller = co_await admit(request);
    if (!caller) {
      const int status = caller.error().status;
      co_return co_await exchange.respond(
          rpc::PinningApi::refusal(status, status == 401 ? "the token must be ROLE:PASSWORD" : caller.error().body));
    }
    co_return co_await exchange.respond(co_await pinning_->serve(exchange, std::move(*caller)));
  }

  Task<Status> serve(HttpExchange& exchange) {
    const HttpRequest& request = exchange.request();
    if (rpc::PinningApi::serves(request.path)) co_return co_await serve_pinning(exchange);
    if (!request.path.starts_with(rpc::api_path))
      co_return co_await exchange.respond(rpc::error_response(404, "this port serves /api/v0/ and /pins"));
    auto caller = co_await admit(request);
    if (!caller) co_return co_await exchange.respond(std::move(caller).error());
    const std::string_view name = std::string_view(request.path).substr(rpc::api_path.size());
    const rpc::Command* command = rpc::command_named(name);
    if (command == nullptr)
      co_return co_await exchange.respond(rpc::error_response(404, fmt::format("there is no command {:?}", name)));
    Result<rpc::Options> options = rpc::Options::parse(
        request.query, {command->syntax, command->imports ? rpc::import_syntax : rpc::OptionSyntax()});
    if (!options) co_return co_await exchange.respond(rpc::error_response(400, options.error().message));
    const Result<rpc::CidStyle> cids = rpc::CidStyle::of(*options);
    if (!cids) co_return co_await exchange.respond(rpc::error_response(400, cids.error().message));
    caller->claimed_user = options->text("user");
    const Reach reach = options->flag("offline") ? Reach::cluster : command->reach;

    rpc::Upload upload(exchange, large_uploads_);
    rpc::Reply reply(exchange);
    rpc::Call call{.repository = repository_,
                   .caller = std::move(*caller),
                   .options = std::move(*options),
                   .cids = *cids,
                   .reach = reach,
                   .upload = upload,
                   .reply = reply};
    if (const Status complete = co_await rpc::collect_arguments(*command, request, call); !complete)
      co_return co_await exchange.respond(rpc::error_response(400, complete.error().message));
    ++counts_[command->name].calls;
    const Status outcome = co_await rpc::run_audited(*command, call, request.from);
    counts_[command->name].errors += !outcome;
    const bool fails_late = !outcome && exchange.status() != 0;
    CO_TRY_STATUS(co_await reply.finish(outcome));
    context_.traffic.errors += fails_late;  // the HTTP server goes by the status
    co_return Status();
  }

  Repository& repository_;
  ServiceContext& context_ = repository_.context;
  RequestLimits limits_{context_.access};
  Semaphore large_uploads_{std::max(context_.memory_bytes / 2 / rpc::large_upload_bytes, rpc::large_uploads_min)};
  std::map<std::string_view, Counts> counts_;  // by command
  std::optional<rpc::PinningApi> pinning_;
  std::unique_ptr<HttpServer> http_;
};

RpcServer::RpcServer(Repository& repository) : dispatcher_(std::make_unique<Dispatcher>(repository)) {}
RpcServer::~RpcServer() = default;
Status RpcServer::listen(const Address& address) { return dispatcher_->listen(address); }
void RpcServer::stop() { dispatcher_->stop(); }
void RpcServer::report(MetricsPage& page) const { dispatcher_->report(page); }

}  // namespace asterism::content
