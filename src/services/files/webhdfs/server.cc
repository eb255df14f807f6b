#include "services/files/webhdfs/server.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "front/access/over_limit.h"
#include "services/files/hdfs/semantics.h"

namespace asterism::webhdfs {

namespace {

constexpr size_t read_bytes = 256 << 10;

/// What a browser sent for a page from elsewhere. Where the host is a name, which the page's owner may have pointed
/// here, there need not be an Origin; but a browser always says its languages. Of other clients only Node.js's fetch
/// does. That sends Sec-Fetch-Mode alone, which pages cannot set and browsers send only with Sec-Fetch-Site.
bool is_from_elsewhere(const HttpRequest& request) {
  if (is_same_origin(request)) return false;
  const bool is_node = request.header("Sec-Fetch-Mode") != nullptr && request.header("Sec-Fetch-Site") == nullptr;
  return request.header("Origin") != nullptr || (request.header("Accept-Language") != nullptr && !is_node);
}

/// Libraries get the redirect of a NameNode, on which some insist. curl follows none unless it is told to, and clients
/// without a name are `asterism` and scripts on bare HTTP: these get the answer at once.
bool expects_redirect(const HttpRequest& request) {
  const std::string* agent = request.header("User-Agent");
  return request.method == HttpMethod::get && agent != nullptr && !agent->starts_with("curl/");
}

bool carries_bytes(const Call& call) {
  return (call.method == HttpMethod::put && call.operation == "CREATE") ||
         (call.method == HttpMethod::post && call.operation == "APPEND");
}

/// Whether the request is the one to which a redirect sends a client.
bool is_redirected(const Call& call) {
  const bool has_redirect = carries_bytes(call) || call.operation == "OPEN" || call.operation == "GETFILECHECKSUM";
  return has_redirect && call.flag("data", false).value_or(false);
}

HttpResponse over_limit_response(std::string_view role) {
  HttpResponse response = error_response(Error{ErrorCode::unavailable, over_limit_message(role)});
  response.status = 429;
  return response;
}

Task<Status> respond(HttpExchange& exchange, Outcome outcome) {
  HttpResponse response = outcome ? std::move(*outcome) : error_response(outcome.error());
  // No page from elsewhere shows it, or runs it.
  response.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  co_return co_await exchange.respond(std::move(response));
}

}  // namespace

Server::Server(ServiceContext& context, Files& files, const hdfs::Tokens* tokens)
    : context_(context),
      files_(files),
      environment_{files, held_, context.self, context.member.cluster.ring().places(), [this] { return nodes(); },
                   tokens} {}

Status Server::listen(const Address& address) {
  TRY(auto listener, context_.clients.listen(address));
  context_.log.info("WebHDFS clients are served at {}", listener->local_address().to_string());
  HttpRouter router;
  router.set_stream(std::string(root_path), [this](HttpExchange& exchange) { return serve(exchange); });
  HttpServerOptions options;
  options.connections_max = connections_max;
  options.traffic = &context_.traffic;
  http_ = std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router),
                                       context_.log.child("webhdfs"), options);
  return {};
}

std::map<NodeId, Address> Server::nodes() const {
  std::map<NodeId, Address> nodes;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (const Address address = node.client_address("hdfs_data");
        address.port != 0 && (id == context_.self || context_.member.liveness.up(id)))
      nodes[id] = address;
  return nodes;
}

/// Whether it reads by a host name that the settings of a node give: no page from elsewhere has that name.
bool Server::is_read_by_own_name(const HttpRequest& request) const {
  const std::string *host = request.header("Host"), *origin = request.header("Origin");
  if (host == nullptr || (request.method != HttpMethod::get && request.method != HttpMethod::head)) return false;
  if (origin != nullptr && *origin != "http://" + *host && *origin != "https://" + *host) return false;
  const auto is_host = [name = host->substr(0, host->rfind(':'))](const std::string& known) {
    return equals_folded(name, known);
  };
  for (const auto& [id, node] : context_.member.cluster.nodes()) {
    if (is_host(node.name)) return true;
    for (const auto& [protocol, address] : node.advertised)
      if (is_host(address.host)) return true;
  }
  return false;
}

Task<Status> Server::serve(HttpExchange& exchange) {
  ++calls_;
  const HttpRequest& request = exchange.request();
  if (is_from_elsewhere(request) && !is_read_by_own_name(request))
    co_return co_await exchange.respond(HttpResponse::text(403, "no page from elsewhere may do this\n"));
  if (request.path.size() > root_path.size() && request.path[root_path.size()] != '/')
    co_return co_await exchange.respond(HttpResponse::text(404, "there is nothing at this path\n"));
  Call call = parse_call(request);
  if (call.method == HttpMethod::options)
    co_return co_await exchange.respond(
        {.status = 204, .headers = {{"Allow", "GET, HEAD, PUT, POST, DELETE, OPTIONS"}}, .body = {}});
  if (auto refused = co_await identify(request, call)) co_return co_await exchange.respond(std::move(*refused));
  call.user.from = request.from;
  const bool reads = call.method == HttpMethod::get || call.method == HttpMethod::head;
  if (const Status known = call.check_names(); !known) co_return co_await respond(exchange, fail(known.error()));
  const auto has_bytes = call.flag("data", false), only_told = call.flag("noredirect", false);
  if (!has_bytes || !only_told)
    co_return co_await respond(exchange, fail(has_bytes ? only_told.error() : has_bytes.error()));
  if (reads && (call.operation == "OPEN" || call.operation == "GETFILECHECKSUM") && !*has_bytes &&
      (*only_told || expects_redirect(request)))
    co_return co_await respond(exchange, co_await redirect_read(request, call));
  if (reads && call.operation == "OPEN") co_return co_await open(exchange, call);
  if (reads && call.operation == "LISTSTATUS") co_return co_await list(exchange, call);
  if (call.method == HttpMethod::post && call.operation == "EDIT")
    co_return co_await respond(exchange, co_await edit(exchange, call));
  if (!carries_bytes(call)) co_return co_await respond(exchange, co_await run(environment_, call));
  if (!*has_bytes) co_return co_await respond(exchange, redirect(request, call));
  co_return co_await respond(exchange, co_await write(exchange, call));
}

/// The logged-in user overrides the name in the call. Returns the refusal, if any.
Task<std::optional<HttpResponse>> Server::identify(const HttpRequest& request, Call& call) {
  std::optional<Principal> sender;
  if (const std::string& token = call.text("delegation"); !token.empty() && environment_.tokens != nullptr) {
    auto role = environment_.tokens->role_of(token);
    if (!role) co_return HttpResponse::text(401, role.error().message + "\n");
    sender = Principal(context_.access, std::move(*role));
  } else {
    auto guarded = co_await context_.http_guard.sender(request);
    if (!guarded) co_return std::move(guarded).error();
    sender = std::move(*guarded);
  }
  if (!sender) co_return std::nullopt;
  // The call would run with the rights of the proxy, which are not those of its user.
  if (const std::string& proxied = call.text("doas"); !proxied.empty() && proxied != sender->role())
    co_return error_response(
        {std::string(hdfs::java::access_control),
         fmt::format("User: {} is not allowed to impersonate {}", sender->role(), to_utf8(proxied))});
  if (!limits_.take(sender->role(), context_.executor.now())) {
    // A client that starts again after a 429 could spend the whole limit on redirects.
    if (!is_redirected(call)) co_return over_limit_response(sender->role());
    co_await wait_for_request_limit(limits_, sender->role(), context_.executor);
  }
  const uint64_t number = call.user.request;
  call.user = FileUser::of(*sender);
  call.user.request = number;
  co_return std::nullopt;
}

/// Clients insist on being sent elsewhere with their bytes. They come back.
Outcome Server::redirect(const HttpRequest& request, const Call& call) const {
  TRY(const bool only_told, call.flag("noredirect", false));
  const std::string* host = request.header("Host");
  const NodeInfo* self = context_.member.cluster.node(context_.self);
  std::string authority = host != nullptr ? *host : http_->local_address().to_string();
  if (self != nullptr && self->advertised.contains("webhdfs")) authority = self->client_address("webhdfs").to_string();
  const std::string location = data_location(call, (context_.clients_tls ? "https://" : "http://") + authority);
  if (only_told) return json_response({{"Location", location}});
  return HttpResponse{.status = 307, .headers = {{"Location", location}}, .body = {}};
}

Task<Outcome> Server::redirect_read(const HttpRequest& request, const Call& call) {
  CO_TRY(std::ignore, co_await hdfs::open_to_read(files_, call.user, call.path, {0, 1}));
  co_return redirect(request, call);
}

Task<Result<std::shared_ptr<FileWriter>>> Server::create(const Call& call) {
  Files::Creation creation;
  CO_TRY(creation.mode, call.permission(0644));
  CO_TRY(const uint64_t replication, call.number("replication", hdfs::replication_unless_told));
  creation.copies = hdfs::copies_of(static_cast<uint32_t>(std::min<uint64_t>(replication, UINT32_MAX)));
  CO_TRY(creation.parents, call.flag("createparent", true));
  CO_TRY(creation.replace, call.flag("overwrite", false));
  CO_TRY(creation.block_bytes, call.number("blocksize", 0));
  // Those after the third are hints about placing and syncing.
  CO_TRY(const auto flags,
         call.words("createflag", {"CREATE", "OVERWRITE", "APPEND", "SYNC_BLOCK", "LAZY_PERSIST", "NEW_BLOCK",
                                   "NO_LOCAL_WRITE", "NO_LOCAL_RACK", "SHOULD_REPLICATE", "IGNORE_CLIENT_LOCALITY"}));
  creation.replace |= flags.contains("OVERWRITE");
  if (flags.contains("APPEND")) {
    if (creation.replace) co_return invalid_parameter("createflag", "a file is either appended to or overwritten");
    auto appending = co_await files_.append(call.user, call.path);
    if (appending || !hdfs::is_missing(appending.error()) || !flags.contains("CREATE")) co_return appending;
  }
  co_return co_await files_.create(call.user, call.path, creation);
}

Task<Outcome> Server::write(HttpExchange& exchange, const Call& call) {
  const bool creates = call.operation == "CREATE";
  const auto opened = co_await (creates ? create(call) : files_.append(call.user, call.path));
  if (!opened && creates) co_return hdfs::not_made(opened.error());
  CO_TRY(const auto writer, opened);
  while (true) {
    CO_TRY(Bytes bytes, co_await exchange.read());
    if (bytes.empty()) break;
    CO_TRY_STATUS(co_await writer->write(std::move(bytes)));
  }
  CO_TRY_STATUS(co_await writer->close());
  co_return empty_response(creates ? 201 : 200);
}

Task<Outcome> Server::edit(HttpExchange& exchange, const Call& call) {
  CO_TRY(Files::Edit edit, call.edit());
  CO_TRY(const Names::Entry entry,
         co_await files_.edit(call.user, call.path, std::move(edit), [&exchange] { return exchange.read(); }));
  co_return json_response({{"FileStatus", file_status("", entry)}});
}

/// With the parameter `hold`, of the content that is held under that number.
Task<Result<std::shared_ptr<FileReader>>> Server::reader_for(const Call& call, Files::Range part) {
  if (call.text("hold").empty()) co_return co_await hdfs::open_to_read(files_, call.user, call.path, part);
  CO_TRY(const uint64_t number, call.number("hold", 0));
  if (auto reader = held_.find({call.user.name, number})) co_return reader;
  co_return fail(ErrorCode::not_found, "{} was removed, and this node does not hold its content", call.path);
}

Task<Status> Server::open(HttpExchange& exchange, const Call& call) {
  const auto offset = call.number("offset", 0), length = call.number("length", UINT64_MAX);
  if (!offset || !length) co_return co_await respond(exchange, fail(offset ? length.error() : offset.error()));
  const Files::Range part = *length == UINT64_MAX ? Files::Range() : Files::Range{*offset, *length};
  const auto reader = co_await reader_for(call, part);
  if (!reader) co_return co_await respond(exchange, fail(reader.error()));
  const uint64_t bytes = (*reader)->entry().bytes;
  if (*offset > 0 && *offset >= bytes)
    co_return co_await respond(
        exchange, std::unexpected(hdfs::RemoteException(
                      std::string(hdfs::java::io),
                      fmt::format("Offset={} out of the range [0, {}); OPEN, path={}", *offset, bytes, call.path))));
  uint64_t left = std::min(*length, bytes - *offset);
  // Read before the status is sent, so that a file without copies is an error and not a short answer.
  Result<Bytes> next;
  if (call.method != HttpMethod::head) next = co_await (*reader)->read(*offset, std::min<uint64_t>(left, read_bytes));
  if (!next) co_return co_await respond(exchange, fail(next.error()));
  HttpResponse head = empty_response();
  head.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  CO_TRY_STATUS(co_await exchange.begin(std::move(head), left));
  if (call.method == HttpMethod::head) co_return Status();
  for (uint64_t at = *offset; left > 0;) {
    CO_TRY(Bytes piece, std::exchange(next, {}));
    if (piece.empty()) co_return fail(ErrorCode::corrupt, "{} is shorter than it should be", call.path);
    at += piece.size();
    left -= piece.size();
    CO_TRY_STATUS(co_await exchange.write(std::move(piece)));
    if (left > 0) next = co_await (*reader)->read(at, std::min<uint64_t>(left, read_bytes));
  }
  co_return Status();
}

/// Page by page, because a directory may have any number of entries.
Task<Status> Server::list(HttpExchange& exchange, const Call& call) {
  const auto entry = co_await files_.find(call.user, call.path);
  if (!entry) co_return co_await respond(exchange, fail(entry.error()));
  Result<Names::Page> page;
  if (entry->kind != Names::Kind::directory)
    page->entries.emplace_back("", *entry);
  else
    page = co_await files_.list(call.user, call.path, "", Names::page_entries_max);
  if (!page) co_return co_await respond(exchange, fail(page.error()));
  CO_TRY_STATUS(co_await exchange.begin(HttpResponse::json(200, ""), std::nullopt));
  Bytes text = "{\"FileStatuses\":{\"FileStatus\":[";
  while (true) {
    for (const auto& [name, inner] : page->entries) {
      if (!text.ends_with('[')) text += ',';
      text += "\n" + boost::json::serialize(file_status(call.to_client(name), inner));
    }
    if (!page->more) break;
    const std::string after = page->entries.back().first;
    CO_TRY_STATUS(co_await exchange.write(std::exchange(text, {})));
    CO_TRY(page, co_await files_.list(call.user, call.path, after, Names::page_entries_max));
  }
  co_return co_await exchange.write(text + "\n]}}\n");
}

void Server::report(MetricsPage& page) const {
  page.counter("asterism_webhdfs_calls_total", "Calls of WebHDFS.", calls_);
  page.gauge("asterism_webhdfs_connections", "Open connections of WebHDFS's clients.",
             http_ ? static_cast<double>(http_->connection_count()) : 0);
}

}  // namespace asterism::webhdfs
