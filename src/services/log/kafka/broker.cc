#include "services/log/kafka/broker.h"

#include "services/log/kafka/audited_requests.h"
#include "services/log/kafka/messages/api.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

namespace {

/// Java's client pauses for the time that it is told, although the request has waited already.
constexpr Duration told_throttle_max = 1s;

template <class Response>
Buffers frame(const RequestHeader& header, Response& response) {
  Bytes out(length_bytes, '\0');
  encode_response_header(Response::api, header.api_version, header.correlation_id, out);
  encode(response, header.api_version, out);
  store_big_endian(out.data(), static_cast<uint32_t>(out.size() - length_bytes));
  return pieces_of(std::move(out));
}

Buffers frame(const RequestHeader& header, FetchResponse& response) {
  BufferWriter out;
  out.tail().resize(length_bytes);
  encode_response_header(ApiKey::fetch, header.api_version, header.correlation_id, out.tail());
  encode(response, header.api_version, out);
  const auto length = static_cast<uint32_t>(out.size() - length_bytes);
  Buffers pieces = out.take();
  store_big_endian(pieces.front().mutable_data(), length);
  return pieces;
}

/// Whether a response, or one of its topics, partitions or groups, has an error code.
template <class Part>
bool carries_error(const Part& part) {
  const auto any_of = [](const auto& parts) {
    return std::ranges::any_of(parts, [](const auto& each) { return carries_error(each); });
  };
  bool found = false;
  if constexpr (requires { part.error; }) found |= part.error != Error::none;
  if constexpr (requires { part.topics.begin(); }) found |= any_of(part.topics);
  if constexpr (requires { part.partitions.begin(); }) found |= any_of(part.partitions);
  if constexpr (requires { part.groups.begin(); }) found |= any_of(part.groups);
  return found;
}

template <class Response>
Buffers count_and_frame(Traffic& traffic, Client& client, const RequestHeader& header, Response& response) {
  traffic.errors += carries_error(response);
  if constexpr (requires { response.throttle_time_ms; }) {
    const Duration throttled = std::min(std::exchange(client.throttled, {}), told_throttle_max);
    response.throttle_time_ms = static_cast<int32_t>(throttled / 1ms);
  }
  return frame(header, response);
}

Status check_stored(const ProduceResponse& response) {
  constexpr size_t logged_name_bytes_max = 256;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error == Error::none) continue;
      return fail(ErrorCode::unavailable, "records with acks=0 for partition {} of {:?} were refused with error {}",
                  partition.index, topic.name.substr(0, logged_name_bytes_max), static_cast<int16_t>(partition.error));
    }
  }
  return {};
}

Task<void> decode_in_turn(Client& client, std::move_only_function<void()> decode_request) {
  const log::Line::Turn turn(client.decoded_requests);
  while (!turn.has_come()) co_await turn.wait();
  co_await in_slices(std::move(decode_request));
}

/// Requests begin in their order, also where one gives way here.
template <class Request>
MaybeInSlices decode_into(Result<Request>& request, Client& client, BytesView body, int16_t version) {
  const auto decode_request = [&request, body, version] { request = decode<Request>(body, version); };
  if (body.size() >= large_request_bytes || !client.decoded_requests.is_empty())
    return MaybeInSlices(decode_in_turn(client, decode_request));
  decode_request();
  return {};
}

}  // namespace

Broker::Broker(log::PartitionedLog& log)
    : log_(log), memory_(log::third_of_memory(log.context())), shares_(log, log::third_of_memory(log.context())) {
  answer_quorum_calls();
}

ServiceContext& Broker::context() const { return log_.context(); }

/// Clients log in where they find that they can.
bool Broker::is_announced(const Api& api) const {
  return context().logins != nullptr || (api.key != ApiKey::sasl_handshake && api.key != ApiKey::sasl_authenticate);
}

Error error_of(const asterism::Error& error) {
  switch (error.code) {
    case ErrorCode::already_exists:
      return Error::topic_already_exists;
    case ErrorCode::not_found:
      return Error::unknown_topic_or_partition;
    case ErrorCode::too_large:
      return Error::invalid_partitions;
    case ErrorCode::invalid_argument:
      return Error::invalid_request;
    case ErrorCode::unsupported:
      return Error::unsupported_version;
    default:
      return Error::request_timed_out;
  }
}

template <class Request>
Task<Result<Buffers>> Broker::answer(Client& client, const RequestHeader& header, BytesView body) {
  Result<Request> request;
  co_await decode_into(request, client, body, header.api_version);
  if (!request) co_return fail(std::move(request.error()));
  constexpr bool is_audited = !audited_act(Request::api).empty();
  std::optional<AuditedRequest> audited;
  if constexpr (is_audited) audited.emplace(context(), client, *request);
  auto response = co_await serve(client, std::move(*request), header.api_version);
  if constexpr (is_audited) co_await audited->record(response);
  Buffers framed;
  co_await in_slices_if(body.size() >= large_request_bytes,
                        [&] { framed = count_and_frame(context().traffic, client, header, response); });
  co_return framed;
}

Task<Result<Buffers>> Broker::serve_produce(Client& client, const RequestHeader& header, const Buffer& message,
                                            BytesView body) {
  Result<ProduceRequest> request;
  co_await decode_into(request, client, body, header.api_version);
  if (!request) co_return fail(std::move(request.error()));
  const bool wants_response = request->acks != 0;
  auto response = co_await produce(client, std::move(*request), header.api_version, message);
  // A closed connection is the only error that a client can get without a response. It then refreshes its metadata.
  if (!wants_response) CO_TRY_STATUS(check_stored(response));
  Buffers framed;
  if (wants_response)
    co_await in_slices_if(body.size() >= large_request_bytes,
                          [&] { framed = count_and_frame(context().traffic, client, header, response); });
  co_return framed;
}

Task<Result<Bytes>> Broker::step_login(Client& client, Bytes message) {
  if (client.login == nullptr)
    co_return fail(ErrorCode::invalid_argument, "no SASL login is in progress on this connection");
  CO_TRY(Bytes answer, co_await client.login->step(std::move(message)));
  if (client.login->user()) {
    client.principal.emplace(context().access, *client.login->user());
    client.login.reset();
    client.bare_login = false;
  }
  co_return answer;
}

/// The first version of the handshake: what follows has a length in front and nothing else. A failure ends the
/// connection.
Task<Result<Buffers>> Broker::serve_bare_login(Client& client, BytesView message) {
  CO_TRY(const Bytes answer, co_await step_login(client, Bytes(message)));
  Bytes out;
  ByteWriter(out).u32_be(static_cast<uint32_t>(answer.size()));
  co_return pieces_of(out + answer);
}

Task<Result<Buffers>> Broker::serve_login(Client& client, const RequestHeader& header, BytesView request) {
  if (header.api_key == static_cast<int16_t>(ApiKey::sasl_handshake)) {
    CO_TRY(const auto asked, decode<SaslHandshakeRequest>(request, header.api_version));
    SaslHandshakeResponse response;
    response.mechanisms = Login::mechanisms();
    if (client.login == nullptr)
      response.error = Error::illegal_sasl_state;
    else if (!client.login->choose(asked.mechanism))
      response.error = Error::unsupported_sasl_mechanism;
    client.bare_login = response.error == Error::none && header.api_version == 0;
    co_return frame(header, response);
  }
  CO_TRY(auto asked, decode<SaslAuthenticateRequest>(request, header.api_version));
  SaslAuthenticateResponse response;
  auto answer = co_await step_login(client, std::move(asked.auth.bytes));
  if (answer) {
    response.auth.bytes = std::move(*answer);
  } else {
    set_error(response, Error::sasl_authentication_failed, answer.error().message);
  }
  co_return count_and_frame(context().traffic, client, header, response);
}

Task<Result<Buffers>> Broker::serve(Client& client, const Buffer& message) {
  BytesView request = message;
  if (client.bare_login) co_return co_await serve_bare_login(client, request);
  CO_TRY(RequestHeader header, decode_header(request));
  const Api* api = find_api(header.api_key);
  if (api == nullptr) co_return fail(ErrorCode::unsupported, "API {} is not served", header.api_key);
  if (header.api_version < api->oldest || header.api_version > api->newest) {
    if (api->key == ApiKey::api_versions) {
      // Clients that are newer than this learn what it understands.
      auto response = co_await serve(client, ApiVersionsRequest(), 0);
      response.error = Error::unsupported_version;
      header.api_version = 0;
      co_return frame(header, response);
    }
    co_return fail(ErrorCode::unsupported, "version {} of {} is not served", header.api_version, api->name);
  }
  client.id = header.client_id.value_or("");
  if (api->key == ApiKey::sasl_handshake || api->key == ApiKey::sasl_authenticate)
    co_return co_await serve_login(client, header, request);
  if (client.login != nullptr && api->key != ApiKey::api_versions)
    co_return fail(ErrorCode::unauthorized, "{} came before a login", api->name);
  if (api->key == ApiKey::produce) co_return co_await serve_produce(client, header, message, request);
  co_return co_await dispatch(client, header, request);
}

Task<Result<Buffers>> Broker::dispatch(Client& client, const RequestHeader& header, BytesView body) {
  switch (static_cast<ApiKey>(header.api_key)) {
#define ANSWER(Name, ...)  \
  case Name##Request::api: \
    return answer<Name##Request>(client, header, body);
    KAFKA_ANSWERED_APIS(ANSWER)
#undef ANSWER
    default:
      return finished<Result<Buffers>>(fail(ErrorCode::unsupported, "API {} is not served", header.api_key));
  }
}

}  // namespace asterism::kafka
