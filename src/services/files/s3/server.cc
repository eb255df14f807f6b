#include "services/files/s3/server.h"

#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"

namespace asterism::s3 {

namespace {

/// Longer than the SDKs keep their idle connections.
constexpr Duration s3_idle_limit = 5min;

/// Each names an operation. Like S3, the server ignores parameters that name none.
bool is_subresource(std::string_view name) {
  constexpr std::string_view all =
      " abac accelerate acl analytics annotation attributes cors delete encryption events intelligent-tiering "
      "inventory legal-hold lifecycle location logging metadataConfiguration metadataInventoryTable "
      "metadataJournalTable metadataTable metrics notification object-lock ownershipControls policy policyStatus "
      "publicAccessBlock renameObject replication requestPayment restore retention select session tagging torrent "
      "uploadId uploads versioning versions website ";
  return all.contains(fmt::format(" {} ", name));
}

Checked<const Operation*> find_operation(const Request& request) {
  static constexpr Operation of_service{HttpMethod::get, "", list_buckets, ""};
  const HttpRequest& http = request.http();
  std::string_view subresource;
  for (const auto& [name, value] : http.query) {
    if (!is_subresource(name)) continue;
    if (!subresource.empty()) return invalid_argument(fmt::format("Conflicting parameters: {}, {}", subresource, name));
    subresource = name;
  }
  if (request.bucket().empty() && request.key().empty() && http.method == HttpMethod::get) return &of_service;
  const bool is_of_bucket = request.key().empty();
  for (const auto operations : {is_of_bucket ? bucket_operations() : upload_operations(),
                                is_of_bucket ? versioning_operations() : lock_operations(),
                                is_of_bucket ? listing_operations() : object_operations()}) {
    for (const Operation& each : operations) {
      const bool is_named =
          subresource.empty() && !each.parameter.empty() ? request.has(each.parameter) : each.parameter == subresource;
      if (each.method == http.method && is_named && !request.bucket().empty()) return &each;
    }
  }
  if (!subresource.empty()) return not_implemented(fmt::format("{} ?{}", to_string(http.method), subresource));
  return fault(405, "MethodNotAllowed", "The specified method is not allowed against this resource.");
}

/// What scripts and containers wait for before they use MinIO's port.
bool is_health_check(const Request& request) {
  return request.bucket() == "minio" && request.key().starts_with("health/") && request.http().query.empty() &&
         request.header("authorization").empty() && request.http().method <= HttpMethod::head;
}

/// Chooses the user with whose rights the operation runs.
Task<Done> admit(Call& call, const Operation& operation) {
  if (operation.action == Operation::asks_itself) co_return Done();
  if (operation.action.empty()) co_return call.has_logins() && call.signer.name.empty() ? access_denied() : Done();
  const Act act{.action = operation.action, .key = call.key(), .version = call.version};
  CO_TRY(call.user, co_await authorize(call, call.bucket, act));
  co_return Done();
}

/// See the setting s3_any_origin.
bool is_open_to_any_origin(const Call& call, std::string_view method) {
  const Request& request = call.request;
  const bool is_presigned = request.has("X-Amz-Signature") || request.has("Signature");
  const bool is_form = method == "POST" && request.key().empty() && request.http().query.empty();
  return call.context.settings.flag(s3_any_origin) && (is_presigned || is_form);
}

std::optional<HttpHeaders> cors_headers(const Call& call, std::string_view method, std::string_view headers) {
  constexpr std::string_view for_any_origin =
      "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedHeader>*</AllowedHeader>"
      "<AllowedMethod>GET</AllowedMethod><AllowedMethod>HEAD</AllowedMethod><AllowedMethod>PUT</AllowedMethod>"
      "<AllowedMethod>POST</AllowedMethod><AllowedMethod>DELETE</AllowedMethod><ExposeHeader>*</ExposeHeader>"
      "</CORSRule></CORSConfiguration>";
  BytesView document = attribute_of(call.bucket.attributes, object_attribute::cors);
  if (document.empty() && is_open_to_any_origin(call, method)) document = for_any_origin;
  const auto rules = CorsRules::parse(document);
  return rules ? rules->allow(call.request.header("origin"), method, headers) : std::nullopt;
}

HttpResponse fault_response(const Call& call, const Fault& failure, std::string_view request_id) {
  XmlWriter xml("Error", false);
  xml.text("Code", failure.code).text("Message", failure.message);
  if (!call.request.bucket().empty()) xml.text("BucketName", percent_encode(call.request.bucket()));
  xml.text("Resource", percent_encode(call.request.http().path, "/")).text("RequestId", request_id);
  HttpResponse response = xml_response(xml.finish());
  response.status = failure.status;
  return response;
}

}  // namespace

Status Server::listen(const Address& address) {
  TRY(auto listener, context_.clients.listen(address));
  context_.log.info("S3 clients are served at {}", listener->local_address().to_string());
  start();
  HttpRouter router;
  router.set_stream("/", [this](HttpExchange& exchange) { return serve(exchange); });
  HttpServerOptions options;
  options.connections_max = connections_max;
  options.idle_limit = s3_idle_limit;
  options.traffic = &context_.traffic;
  http_ = std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router),
                                       context_.log.child("s3"), options);
  return {};
}

Task<Status> Server::serve(HttpExchange& exchange) {
  ++requests_;
  Call call{.context = context_,
            .store = store_,
            .expiry = expiry_,
            .limits = limits_,
            .exchange = exchange,
            .request = Request(exchange.request(), domain_)};
  const std::string request_id = fmt::format("{:04X}{:012X}", context_.self.value, requests_);
  call.common_headers = {{"x-amz-request-id", request_id}, {"X-Content-Type-Options", "nosniff"}};
  Response response = co_await respond_to(call);
  // A response that has begun can only be cut off.
  if (exchange.status() != 0) co_return response ? Status() : fail(ErrorCode::closed, "{}", response.error().message);
  if (!response) response = fault_response(call, response.error(), request_id);
  std::ranges::move(call.common_headers, std::back_inserter(response->headers));
  co_return co_await exchange.respond(std::move(*response));
}

Task<Response> Server::respond_to(Call& call) {
  const Request& request = call.request;
  if (!is_on_) co_return not_implemented("S3 on a node without the service `files`");
  if (is_health_check(request)) {
    const bool needs_majority = request.key().starts_with("health/cluster");
    if (needs_majority) CO_TRY_STATUS(co_await context_.member.metadata.barrier(context_.executor.now() + 2s));
    co_return empty_response();
  }
  if (request.http().method == HttpMethod::options) co_return co_await answer_preflight(call);
  Checked<Bucket> bucket = no_such_bucket();
  if (!request.bucket().empty()) bucket = co_await store_.find_bucket(request.bucket());
  if (bucket) call.bucket = std::move(*bucket);
  // Before any refusal, which a page must be able to read.
  CO_TRY_STATUS(check_browser(call));
  CO_TRY(Signer signer, find_signer(request, call.has_logins() ? &context_.access : nullptr, call.now()));
  call.act_as(std::move(signer));
  CO_TRY_STATUS(call.count_request());
  if (!bucket && bucket.error().status == 404 && Administration::is_asked(request))
    co_return co_await administration_.serve(call);
  CO_TRY(const Operation* const operation, find_operation(request));
  if (!bucket && operation->serve != list_buckets && operation->serve != create_bucket)
    co_return std::unexpected(bucket.error());
  // The work of a policy's patterns grows with the key.
  if (call.key().size() > Names::path_bytes_max) CO_TRY_STATUS(call.check_new_key(call.key()));
  if (request.has("versionId")) {
    CO_TRY(call.version, parse_version(request.parameter("versionId")));
  }
  CO_TRY_STATUS(co_await admit(call, *operation));
  if (bucket) CO_TRY_STATUS(call.check_expected_owner("x-amz-expected-bucket-owner", call.bucket));
  CO_TRY_STATUS(check_implemented(request.headers()));
  warn_of_ignored_headers(call);
  CO_TRY_STATUS(check_version(call.bucket, call.version));
  co_return co_await operation->serve(call);
}

/// Once for each header while the node runs.
void Server::warn_of_ignored_headers(const Call& call) {
  const auto warn = [&](std::string_view header, std::string_view why) {
    if (warned_of_.insert(header).second) context_.log.warning("S3's header {} has no effect: {}", header, why);
  };
  const Request& request = call.request;
  for (const std::string_view header : {"x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"}) {
    const std::string_view owner = request.header(header);
    if (!owner.empty() && (!call.has_logins() || is_account_number(owner)))
      warn(header, "it is checked only with logins, and only if it names a role");
  }
  if (const std::string_view wanted = request.header("x-amz-storage-class"); !wanted.empty() && wanted != "STANDARD")
    warn("x-amz-storage-class", "every object is stored as STANDARD");
}

/// Without logins a page from elsewhere could sign with any key, so it needs a rule of CORS, and a host name that its
/// owner cannot have pointed here. Browsers are known as in webhdfs/server.cc.
Done Server::check_browser(Call& call) const {
  const Request& request = call.request;
  const std::string_view origin = request.header("origin"), host = request.header("host");
  if (call.bucket.attributes.contains(object_attribute::cors) || context_.settings.flag(s3_any_origin))
    call.common_headers.emplace_back("Vary", "Origin");
  const auto allowed = origin.empty() ? std::nullopt : cors_headers(call, to_string(request.http().method), "");
  if (allowed) std::ranges::copy(*allowed, std::back_inserter(call.common_headers));
  if (call.has_logins() || allowed) return {};
  const bool is_node = !request.header("sec-fetch-mode").empty() && request.header("sec-fetch-site").empty();
  if (origin.empty() && (request.header("accept-language").empty() || is_node)) return {};
  const bool is_own_page = origin.empty() || origin.ends_with(fmt::format("://{}", host));
  if (is_same_origin(request.http()) || (is_own_page && is_within_domains(host, domain_))) return {};
  return access_denied("A page from elsewhere needs a CORS rule of the bucket, and another host name needs s3_domain.");
}

Task<Response> Server::answer_preflight(Call& call) {
  const Request& request = call.request;
  const std::string_view method = request.header("access-control-request-method");
  if (request.header("origin").empty() || method.empty())
    co_return fault(400, "BadRequest",
                    "Insufficient information. Origin and Access-Control-Request-Method are needed.");
  CO_TRY(call.bucket, co_await store_.find_bucket(request.bucket()));
  std::optional<HttpHeaders> allowed = cors_headers(call, method, request.header("access-control-request-headers"));
  if (!allowed) co_return fault(403, "AccessForbidden", "CORSResponse: This CORS request is not allowed.");
  allowed->emplace_back("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method");
  co_return HttpResponse{.status = 200, .headers = std::move(*allowed), .body = {}};
}

void Server::report(MetricsPage& page) const {
  expiry_.report(page);
  notifier_.report(page);
  page.counter("asterism_s3_requests_total", "Requests of S3.", requests_);
  page.gauge("asterism_s3_connections", "Open connections on the port of S3.",
             http_ ? static_cast<double>(http_->connection_count()) : 0);
}

}  // namespace asterism::s3
