#include "services/queues/amqp/handshake.h"

#include "front/http/http_login.h"
#include "services/queues/settings.h"

namespace asterism::queues::amqp {

namespace {

constexpr uint16_t offered_channels = 2047, offered_heartbeat_s = 60;
constexpr size_t client_properties_bytes_max = 1024;
constexpr BytesView capabilities[] = {
    "publisher_confirms",           "exchange_exchange_bindings", "basic.nack",
    "consumer_cancel_notify",       "connection.blocked",         "consumer_priorities",
    "authentication_failure_close", "per_consumer_qos",           "direct_reply_to"};

Bytes server_properties(const Broker& broker) {
  FieldTable able;
  for (const BytesView name : capabilities) able.set(name, Field::of_flag(true));
  FieldTable properties;
  properties.set("capabilities", able.as_field());
  properties.set("cluster_name", Field::of_text(broker.context.member.options.cluster_name));
  // Clients choose the meaning of basic.qos, and more, by these two.
  properties.set("product", Field::of_text("RabbitMQ"));
  properties.set("version", Field::of_text(rabbitmq_version(broker.context.settings)));
  properties.set("platform", Field::of_text("Asterism"));
  return properties.encode();
}

std::expected<HttpCredentials, Refusal> credentials_in(const Method& start_ok) {
  if (start_ok.mechanism == "AMQPLAIN") {
    TRY(const FieldTable table, FieldTable::decode(start_ok.response));
    return HttpCredentials{.name = Bytes(table.text("LOGIN")), .password = Bytes(table.text("PASSWORD"))};
  }
  if (start_ok.mechanism != "PLAIN")
    return refuse(ReplyCode::command_invalid, fmt::format("unknown authentication mechanism '{}'", start_ok.mechanism));
  // An identity to act as, the user and the password, with a NUL between them.
  const BytesView rest = start_ok.response.substr(start_ok.response.find('\0') + 1);
  const size_t end = rest.find('\0');
  if (end == BytesView::npos) return refuse(ReplyCode::syntax_error, "the response of PLAIN is malformed");
  return HttpCredentials{.name = Bytes(rest.substr(0, end)), .password = Bytes(rest.substr(end + 1))};
}

class Handshake {
 public:
  Handshake(Broker& broker, Pipeline& pipeline, ClientInput& input)
      : broker_(broker), pipeline_(pipeline), input_(input) {}

  Task<Verdict> run() {
    CO_TRY_STATUS(co_await log_in());
    CO_TRY_STATUS(co_await tune());
    CO_TRY(const Method open, co_await expect(MethodId::connection_open));
    agreement.vhost = open.vhost;
    const Status opened = co_await broker_.open(agreement.vhost);
    if (!opened && opened.error().code == ErrorCode::not_found)
      co_return refuse(ReplyCode::not_allowed, opened.error().message);
    CO_TRY_STATUS(opened);
    send({.id = MethodId::connection_open_ok});
    co_return Verdict();
  }

  Agreement agreement;
  MethodId latest = MethodId::none;

 private:
  void send(const Method& method) {
    method.append_to(pipeline_.output(), 0);
    pipeline_.flush();
  }

  Task<std::expected<Method, Refusal>> expect(MethodId id) {
    CO_TRY(const Frame frame, co_await next_frame(input_));
    if (frame.type != FrameType::method || frame.channel != 0)
      co_return refuse(ReplyCode::unexpected_frame, "the connection is not open yet");
    CO_TRY(const Method method, Method::decode(frame.payload));
    latest = method.id;
    if (method.id != id) co_return refuse(ReplyCode::command_invalid, "the connection is not open yet");
    co_return method;
  }

  Task<Verdict> log_in() {
    constexpr uint64_t version_0_9 = 9;
    const Bytes properties = server_properties(broker_);
    send({.id = MethodId::connection_start,
          .table = properties,
          .mechanism = "PLAIN AMQPLAIN",
          .locale = "en_US",
          .version = version_0_9});
    CO_TRY(const Method answer, co_await expect(MethodId::connection_start_ok));
    CO_TRY(const FieldTable told, FieldTable::decode(answer.table));
    if (answer.table.size() <= client_properties_bytes_max) agreement.client_properties = answer.table;
    const Field* listed = told.find("capabilities");
    const FieldTable able = listed != nullptr ? FieldTable::in(*listed) : FieldTable();
    const auto has = [&](BytesView name) { return able.find(name) != nullptr && able.find(name)->flag() == true; };
    agreement.takes_cancels = has("consumer_cancel_notify");
    agreement.takes_blocked = has("connection.blocked");

    CO_TRY(HttpCredentials credentials, credentials_in(answer));
    auto user = co_await broker_.log_in(std::move(credentials.name), std::move(credentials.password),
                                        pipeline_.stream().remote_address());
    if (!user && user.error().code == ErrorCode::unauthorized)
      co_return refuse(ReplyCode::access_refused,
                       fmt::format("Login was refused using authentication mechanism {}", answer.mechanism));
    CO_TRY(agreement.user, std::move(user));
    co_return Verdict();
  }

  Task<Verdict> tune() {
    send({.id = MethodId::connection_tune,
          .channel_max = offered_channels,
          .frame_max = frame_bytes_max,
          .heartbeat = offered_heartbeat_s});
    CO_TRY(const Method answer, co_await expect(MethodId::connection_tune_ok));
    if (answer.frame_max != 0 && (answer.frame_max < frame_bytes_least || answer.frame_max > frame_bytes_max))
      co_return refuse(ReplyCode::not_allowed, fmt::format("negotiated frame_max = {} must be {} to {}",
                                                           answer.frame_max, frame_bytes_least, frame_bytes_max));
    if (answer.channel_max > offered_channels)
      co_return refuse(ReplyCode::not_allowed, fmt::format("negotiated channel_max = {} must be at most {}",
                                                           answer.channel_max, offered_channels));
    agreement.channel_max = answer.channel_max != 0 ? static_cast<uint16_t>(answer.channel_max) : offered_channels;
    agreement.frame_max = answer.frame_max != 0 ? static_cast<uint32_t>(answer.frame_max) : frame_bytes_max;
    agreement.heartbeat = static_cast<int64_t>(answer.heartbeat) * 1s;
    co_return Verdict();
  }

  Broker& broker_;
  Pipeline& pipeline_;
  ClientInput& input_;
};

}  // namespace

void send_close(Pipeline& pipeline, uint16_t channel, const Refusal& refusal, MethodId cause) {
  const std::string text = refusal.text();
  const Method close{.id = channel == 0 ? MethodId::connection_close : MethodId::channel_close,
                     .reply_text = text,
                     .reply_code = static_cast<uint64_t>(refusal.code),
                     .failed_method = static_cast<uint64_t>(cause)};
  close.append_to(pipeline.output(), channel);
  pipeline.flush();
}

Task<Result<Agreement>> shake_hands(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  const BytesView header = input.rest().substr(0, protocol_header.size());
  input.take(header.size());
  // Some clients of 0-9-1 still name the protocol in the way of 0-9.
  if (header != protocol_header && header != BytesView("AMQP\1\1\0\x09", 8)) {
    pipeline.output() += protocol_header;
    co_return fail(ErrorCode::closed, "the client speaks another protocol");
  }
  Handshake handshake(broker, pipeline, input);
  const Verdict verdict = co_await handshake.run();
  if (verdict) co_return std::move(handshake.agreement);
  send_close(pipeline, 0, verdict.error(), handshake.latest);
  (void)co_await next_frame(input);
  co_return fail(ErrorCode::closed, "{}", verdict.error().message);
}

}  // namespace asterism::queues::amqp
