#include "services/queues/aws/server.h"

#include <boost/json.hpp>

#include "engine/runtime/slices.h"
#include "front/http/s3_requests.h"
#include "front/service/s3_endpoint.h"
#include "services/queues/aws/call.h"
#include "services/queues/aws/signature.h"

namespace asterism::queues::aws {

namespace {

/// A message of 1 MiB grows fourfold at most by base64 and escapes.
constexpr size_t request_bytes_max = 5 << 20;
constexpr size_t aws_connections_max = 4096, trace_header_bytes_max = 256;
/// Longer than the SDKs keep their idle connections, some of which fail a request on one that was closed.
constexpr Duration aws_idle_limit = 5min;

/// Of STS: tools ask for the account before they begin.
Task<Answer> get_caller_identity(Call& call) {
  const std::string arn = call.user_arn();
  co_return json::object{{"UserId", arn.substr(arn.find('/') + 1)}, {"Account", account}, {"Arn", arn}};
}

const Action* action_of(const Request& request) {
  static constexpr Action identity{"GetCallerIdentity", get_caller_identity};
  if (request.action == identity.name) return &identity;
  const auto of_sqs = {message_actions, queue_actions, move_actions};
  const auto of_sns = {publish_actions, topic_actions, subscription_actions};
  for (const auto actions : request.form == Request::Form::sns ? of_sns : of_sqs)
    for (const Action& each : actions())
      if (each.name == request.action) return &each;
  return nullptr;
}

/// A GET has effects here, and a page can send one without Origin. It cannot add Authorization to that.
bool is_from_foreign_page(const HttpRequest& request) {
  if (request.header("Origin") != nullptr) return !is_same_origin(request);
  if (request.method != HttpMethod::get || request.header("Authorization") != nullptr) return false;
  const std::string* site = request.header("Sec-Fetch-Site");
  return (site != nullptr && *site != "none" && *site != "same-origin") || !is_same_origin(request);
}

/// The session records the deletions of queues and topics, and purges.
bool is_audited(const Action& action) {
  constexpr std::string_view audited[] = {"AddPermission",
                                          "CancelMessageMoveTask",
                                          "RemovePermission",
                                          "SetQueueAttributes",
                                          "SetSubscriptionAttributes",
                                          "SetTopicAttributes",
                                          "StartMessageMoveTask",
                                          "Unsubscribe"};
  return std::ranges::count(audited, action.name) > 0;
}

Task<Answer> serve_audited(const Action& action, Call& call) {
  BytesView subject = call.path;
  for (const char* name : {"QueueUrl", "TopicArn", "SubscriptionArn", "SourceArn", "TaskHandle"})
    subject = call.parameters.text(name).value_or(subject);
  AuditedAct act = call.session.audit(action.name, subject);
  Answer answer = co_await action.serve(call);
  (void)act.end(answer ? Status() : fail(ErrorCode::invalid_argument, "{}", answer.error().message));
  co_return answer;
}

Task<Answer> serve_action(Endpoint& endpoint, HttpRequest& http, Request& request) {
  Broker& broker = endpoint.broker;
  constexpr size_t large_request_bytes = 128 << 10;  // one such request is decoded in a turn of the loop
  if (http.body.size() >= large_request_bytes) co_await long_turn();
  CO_TRY_STATUS(request.decode(http));
  // An endpoint visits its SubscribeURL, whose token is the proof.
  const bool has_own_proof = request.action == "ConfirmSubscription" && http.header("Authorization") == nullptr;
  if (!has_own_proof && is_from_foreign_page(http))
    co_return std::unexpected(Error(ErrorCode::unauthorized, "Pages from elsewhere may not ask."));
  const Instant began = broker.context.executor.now();
  std::optional<Principal> user;
  if (broker.context.logins != nullptr && !has_own_proof) {
    CO_TRY(std::string role, signer_of(http, broker.context.access, endpoint.now()));
    if (!broker.limits.take(role, began)) co_return fault("ThrottlingException", "Rate exceeded");
    user.emplace(broker.context.access, std::move(role));
  }
  Bytes().swap(http.body);
  const Action* action = action_of(request);
  if (action == nullptr)
    co_return fault("InvalidAction", "The action {} is not valid for this endpoint.", request.action);
  const std::optional<Signature> signature = Signature::in(http);
  const auto header = [&](std::string_view name) {
    const std::string* value = http.header(name);
    return value != nullptr && value->size() <= trace_header_bytes_max && is_xml_text(*value) ? *value : "";
  };
  Session session(broker, {.vhost = Bytes(Topology::default_vhost), .user = std::move(user), .from = http.from});
  Call call{.endpoint = endpoint,
            .session = session,
            .parameters = Parameters(request.parameters),
            .region = signature && is_plain_name(signature->region, 64) ? Bytes(signature->region) : "us-east-1",
            .origin = (broker.context.clients_tls ? "https://" : "http://") + header("Host"),
            .path = http.path,
            .trace_header = header("X-Amzn-Trace-Id"),
            .began = began,
            .has_client_gone = http.has_client_gone};
  co_return co_await (is_audited(*action) ? serve_audited(*action, call) : action->serve(call));
}

/// Faults of the engine have the names of SQS.
Fault in_words_of_sns(Fault refusal) {
  if (refusal.type == "AccessDeniedException") refusal.type = "AuthorizationError";
  if (refusal.type == "InvalidParameterValueException") refusal.type = "InvalidParameter";
  if (refusal.type == "QueueDoesNotExist") return {"NotFound", "The topic or the queue does not exist", 404};
  return refusal;
}

Task<HttpResponse> serve_request(std::shared_ptr<Endpoint> endpoint, HttpRequest http) {
  Request request;
  Answer answer = co_await serve_action(*endpoint, http, request);
  if (!answer && request.form == Request::Form::sqs_query && answer.error().type == "QueueDoesNotExist")
    answer.error().message = "The specified queue does not exist for this wsdl version.";
  if (answer) {
    HttpResponse response;
    constexpr size_t large_answer_bytes = 64 << 10;
    const bool is_large = *answer && estimated_bytes(**answer) >= large_answer_bytes;
    co_await in_slices_if(is_large, [&] { response = request.answer(std::move(*answer), endpoint->new_uuid()); });
    co_return response;
  }
  co_return request.answer(request.form == Request::Form::sns ? in_words_of_sns(answer.error()) : answer.error(),
                           endpoint->new_uuid());
}

}  // namespace

std::unique_ptr<HttpServer> serve(Broker& broker, std::unique_ptr<Listener> listener) {
  const HttpHandler handler = [endpoint = std::make_shared<Endpoint>(broker)](HttpRequest request) {
    return serve_request(endpoint, std::move(request));
  };
  HttpRouter router;
  for (const HttpMethod method : {HttpMethod::get, HttpMethod::post})
    for (const std::string& path : {std::string("/"), fmt::format("/{}/", account), std::string("/queue/")})
      router.add(method, path, handler);
  // Scripts and Testcontainers wait for this before they use the port.
  S3Endpoint* const s3 = S3Endpoint::among(broker.context.neighbours);
  router.add(HttpMethod::get, "/_localstack/health", [s3](HttpRequest) {
    json::object services{{"sns", "running"}, {"sqs", "running"}, {"sts", "running"}};
    if (s3 != nullptr) services["s3"] = "running";
    return finished(HttpResponse::json(200, json::serialize(json::object{{"services", std::move(services)}})));
  });
  if (s3 != nullptr)
    router.set_stream(std::string(requests_signed_for_s3), [s3](HttpExchange& asked) { return s3->serve_s3(asked); });
  HttpServerOptions options;
  options.limits.body_bytes_max = request_bytes_max;
  options.connections_max = aws_connections_max;
  options.idle_limit = aws_idle_limit;
  options.traffic = &broker.context.traffic;
  options.large_requests = broker.context.large_requests;
  return std::make_unique<HttpServer>(broker.context.executor, std::move(listener), std::move(router),
                                      broker.context.log, options);
}

}  // namespace asterism::queues::aws
