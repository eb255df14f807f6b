#include "services/content/web/gateway.h"

#include "engine/base/hash.h"
#include "engine/runtime/timeout.h"
#include "front/clients/memory_share.h"
#include "services/content/repository/names.h"
#include "services/content/repository/request_blocks.h"
#include "services/content/settings.h"
#include "services/content/web/lookup.h"
#include "services/content/web/text.h"

namespace asterism::content {

namespace {

using web::Answer;
using web::Question;

constexpr size_t gateway_connections_max = 512;
/// Until the status is known. What was fetched meanwhile is stored, so the client's next attempt gets further.
constexpr Duration gateway_answer_limit = 2min;
/// A client that takes no piece for so long loses its connection.
constexpr Duration gateway_silence_limit = 2min;
constexpr std::string_view gateway_methods = "GET, HEAD, OPTIONS";

web::Hosts read_hosts(const ServiceContext& context) {
  web::Hosts hosts{.has_tls = context.clients_tls};
  for (const std::string& domain : items_of(context.settings.text(ipfs_domains)))
    hosts.domains.insert(web::host_name(domain));
  if (const auto links = parse_dnslinks(context.settings.text(ipfs_dnslinks)))
    for (const auto& [name, path] : *links) hosts.dnslinks.insert(name);
  return hosts;
}

/// Content is public, so pages from everywhere may read it.
void add_cors_headers(HttpHeaders& headers) {
  headers.emplace_back("Access-Control-Allow-Origin", "*");
  headers.emplace_back("Access-Control-Allow-Methods", gateway_methods);
  headers.emplace_back("Access-Control-Allow-Headers",
                       "Cache-Control, Content-Type, If-None-Match, If-Range, Range, User-Agent, X-Requested-With");
  headers.emplace_back(
      "Access-Control-Expose-Headers",
      "Content-Length, Content-Range, Etag, X-Chunked-Output, X-Ipfs-Path, X-Ipfs-Roots, X-Stream-Output");
}

Reach reach_for(const web::Wishes& wishes) { return wishes.only_if_cached ? Reach::cluster : Reach::peers; }

Task<Result<Answer>> answer_with_record(RequestBlocks& blocks, Question& question) {
  const web::Target& target = question.target;
  const Result<PeerId> name = PeerId::parse(target.root);
  if (!target.is_name || !name || !target.segments.empty())
    co_return fail(ErrorCode::invalid_argument, "only /ipns/KEY without a path has an IPNS record");
  CO_TRY(Bytes bytes, co_await find_record(blocks.repository(), *name, reach_for(question.wishes)));
  CO_TRY(const IpnsRecord record, decode_record(bytes));
  const int64_t left_us = record.valid_until.us - blocks.repository().context.clock.wall_now().us;
  question.ttl = std::max<int64_t>(std::min<int64_t>(record.ttl / 1us, left_us), 0) * 1us;
  web::Representation content{.etag = fmt::format("\"{:016x}.ipns-record\"", xxh3(bytes, 0)),
                              .format = web::Format::ipns_record,
                              .name = target.root,
                              .file = web::file_of(std::move(bytes))};
  co_return co_await web::present(blocks, question, std::move(content));
}

Task<Result<Answer>> answer_with_content(RequestBlocks& blocks, Question& question) {
  Repository& repository = blocks.repository();
  const Result<ResolvedName> name =
      co_await resolve_name(repository, question.target.root_path(), reach_for(question.wishes));
  // The specification wants a server's error for a name without a valid record.
  if (!name && name.error().code == ErrorCode::not_found && !question.wishes.only_if_cached)
    co_return Answer{web::plain_response(502, name.error().message)};
  CO_TRY_STATUS(name);
  question.ttl = name->ttl;
  CO_TRY(ContentPath root, ContentPath::parse(name->path));
  co_return co_await web::look_up(blocks, question, std::move(root), repository.context.clock.wall_now());
}

/// The response's body is the first piece of its stream, whose error can still choose the status.
Task<Result<Answer>> begin_answer(RequestBlocks& blocks, Question& question) {
  const bool wants_record = question.wishes.format == web::Format::ipns_record;
  CO_TRY(Answer answer, co_await (wants_record ? answer_with_record : answer_with_content)(blocks, question));
  if (answer.stream && question.request.method == HttpMethod::get) {
    CO_TRY(answer.response.body, co_await answer.stream->next());
  }
  co_return answer;
}

Task<void> write_piece(HttpExchange& exchange, Bytes piece, Status& written) {
  written = co_await exchange.write(std::move(piece));
}

Task<Status> respond_publicly(HttpExchange& exchange, HttpResponse response) {
  add_cors_headers(response.headers);
  return exchange.respond(std::move(response));
}

}  // namespace

class Gateway::Server {
 public:
  Server(Repository& repository, std::unique_ptr<Listener> listener)
      : repository_(repository), http_(context_.executor, std::move(listener), router(), log_, options()) {}

  const HttpServer& http() const { return http_; }
  uint64_t cut_responses() const { return cut_responses_; }

 private:
  HttpRouter router() {
    HttpRouter all;
    all.set_stream("/", [this](HttpExchange& exchange) { return serve(exchange); });
    return all;
  }

  HttpServerOptions options() const {
    HttpServerOptions chosen;
    chosen.connections_max = gateway_connections_max;
    chosen.stream_silence_limit = gateway_silence_limit;
    chosen.traffic = &context_.traffic;
    return chosen;
  }

  Task<Status> serve(HttpExchange& exchange);
  Task<Status> send_stream(HttpExchange& exchange, Answer answer);

  Repository& repository_;
  ServiceContext& context_ = repository_.context;
  Log log_ = context_.log.child("gateway");
  const web::Hosts hosts_ = read_hosts(context_);
  MemoryShare pieces_memory_{context_.memory_bytes};
  uint64_t cut_responses_ = 0;
  HttpServer http_;  // its handlers use the members above
};

Task<Status> Gateway::Server::serve(HttpExchange& exchange) {
  const HttpRequest& request = exchange.request();
  if (request.method != HttpMethod::get && request.method != HttpMethod::head) {
    HttpResponse response = web::plain_response(405, "the gateway only reads: add content through Kubo's RPC");
    if (request.method == HttpMethod::options) response = {.status = 204, .headers = {}, .body = {}};
    response.headers.emplace_back("Allow", gateway_methods);
    co_return co_await respond_publicly(exchange, std::move(response));
  }
  auto target = web::find_target(request, hosts_);
  if (!target) co_return co_await respond_publicly(exchange, std::move(target.error()));
  Result<web::Wishes> wishes = web::read_wishes(request);
  if (!wishes) co_return co_await respond_publicly(exchange, web::error_response(wishes.error(), false));

  Question question{.request = request, .target = std::move(*target), .wishes = std::move(*wishes)};
  RequestBlocks blocks(repository_, reach_for(question.wishes));
  Result<Answer> answer = co_await with_timeout(gateway_answer_limit, begin_answer(blocks, question));
  if (!answer) answer = Answer{web::error_response(answer.error(), question.wishes.only_if_cached)};
  if (!answer->stream) co_return co_await respond_publicly(exchange, std::move(answer->response));
  co_return co_await send_stream(exchange, std::move(*answer));
}

/// While there is memory for it, the next piece is read during the write of the present one.
Task<Status> Gateway::Server::send_stream(HttpExchange& exchange, Answer answer) {
  Result<Bytes> next = std::exchange(answer.response.body, {});
  add_cors_headers(answer.response.headers);
  CO_TRY_STATUS(co_await exchange.begin(std::move(answer.response), answer.stream_bytes));
  MemoryShare::Hold held(&pieces_memory_);
  Status written;
  TaskGroup writer(context_.executor);
  while (next && !next->empty()) {
    const bool reads_ahead = pieces_memory_.available() + held.bytes() >= 2 * next->size();
    held.set((reads_ahead ? 2 : 1) * next->size());
    writer.spawn(write_piece(exchange, std::move(*next), written));
    if (reads_ahead) next = co_await answer.stream->next();
    co_await writer.join();
    CO_TRY_STATUS(written);
    if (!reads_ahead) next = co_await answer.stream->next();
  }
  if (next) co_return Status();
  ++cut_responses_;
  log_.info("the response to {:?} is cut off: {}", exchange.request().path, next.error().message);
  co_return fail(next.error());
}

Gateway::Gateway(Repository& repository) : repository_(repository) {}
Gateway::~Gateway() = default;

Status Gateway::listen(const Address& address) {
  TRY(auto listener, repository_.context.clients.listen(address));
  repository_.context.log.info("the IPFS gateway is served at {}", listener->local_address().to_string());
  server_ = std::make_unique<Server>(repository_, std::move(listener));
  return {};
}

void Gateway::stop() { server_.reset(); }

void Gateway::report(MetricsPage& page) const {
  if (!server_) return;
  const HttpServerCounters& counters = server_->http().counters();
  page.gauge("asterism_ipfs_gateway_connections", "Open connections to the IPFS gateway.",
             static_cast<double>(server_->http().connection_count()));
  page.counter("asterism_ipfs_gateway_sent_bytes_total", "Bytes that the IPFS gateway has sent.", counters.bytes_sent);
  page.counter("asterism_ipfs_gateway_cut_responses_total",
               "Responses of the IPFS gateway that ended early because a block was missing or invalid.",
               server_->cut_responses());
  for (int digit = 2; digit <= 5; ++digit)
    page.counter("asterism_ipfs_gateway_responses_total", "Responses of the IPFS gateway by the class of their status.",
                 counters.responses_total[digit], {{"class", fmt::format("{}xx", digit)}});
}

}  // namespace asterism::content
