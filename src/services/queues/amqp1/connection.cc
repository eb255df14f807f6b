#include "services/queues/amqp1/connection.h"

#include "engine/runtime/timeout.h"
#include "services/queues/amqp1/channel.h"

namespace asterism::queues::amqp1 {

namespace {

constexpr uint16_t channel_max = 2047;
/// Announced; a client is dropped after twice as long a silence.
constexpr Duration idle_time_out = 60s, heartbeat_least = 100ms;
constexpr BytesView vhost_prefix = "vhost:";

struct Opening {
  std::optional<Principal> user{};
  Bytes container{}, vhost{};
  size_t frame_max = 0;
  Duration heartbeat{0};  // 0: none
};

Task<Result<Items>> expect(ClientInput& input, Type type) {
  while (true) {
    CO_TRY(const std::optional<Frame> frame, Frame::decode(input.rest()));
    if (!frame) CO_TRY_STATUS(co_await input.receive());
    if (frame) input.take(frame->size);
    if (frame && frame->performative.type == type) co_return frame->performative.items();
    if (frame && frame->performative.type != Type::none)
      co_return fail(ErrorCode::corrupt, "the connection is not open yet");
  }
}

Task<Result<std::optional<Principal>>> log_in_by_sasl(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  enum Code : uint8_t { ok, auth, sys_temp = 4 };
  const auto send = [&](Type type, Bytes field) {
    Frame::append(pipeline.output(), 0, make::list(type, {std::move(field)}), {}, true);
    pipeline.flush();
  };
  send(Type::sasl_mechanisms,
       broker.context.logins != nullptr ? make::symbols({"PLAIN"}) : make::symbols({"ANONYMOUS", "PLAIN"}));
  CO_TRY(const Items init, co_await expect(input, Type::sasl_init));
  // An identity to act as, the user and the password, with a NUL between them.
  const BytesView response = init[0].bytes() == "PLAIN" ? init[1].bytes().value_or("") : "";
  const BytesView rest = response.substr(response.find('\0') + 1), name = rest.substr(0, rest.find('\0'));
  auto user = co_await broker.log_in(Bytes(name), Bytes(rest.substr(std::min(name.size() + 1, rest.size()))),
                                     pipeline.stream().remote_address());
  send(Type::sasl_outcome, make::ubyte(user ? ok : user.error().code == ErrorCode::unauthorized ? auth : sys_temp));
  co_return user;
}

Bytes own_open(const Broker& broker, bool is_refused) {
  std::vector<Bytes> properties{make::symbol("product"), make::string("Asterism")};
  // The close with the reason follows.
  if (is_refused)
    properties.insert(properties.end(), {make::symbol("amqp:connection-establishment-failed"), make::flag(true)});
  return make::list(Type::open,
                    {make::string(broker.context.member.cluster.name_of(broker.context.self)), make::null(),
                     make::uint(Frame::bytes_max), make::ushort(channel_max), make::uint(idle_time_out / 1ms),
                     make::null(), make::null(), make::symbols({"ANONYMOUS-RELAY", "DELAYED_DELIVERY", "SHARED-SUBS"}),
                     make::null(), make::map(properties)});
}

Task<Result<Opening>> open_connection(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  Opening opening;
  const auto exchange_header = [&](BytesView wanted) -> Status {
    pipeline.output() += wanted;
    pipeline.flush();
    if (!input.rest().starts_with(wanted)) return fail(ErrorCode::closed, "the client has sent another header");
    input.take(wanted.size());
    return {};
  };
  if (input.rest().starts_with(sasl_header) || broker.context.logins != nullptr) {
    CO_TRY_STATUS(exchange_header(sasl_header));
    CO_TRY(opening.user, co_await log_in_by_sasl(broker, pipeline, input));
    CO_TRY_STATUS(co_await input.receive_at_least(protocol_header.size()));
  }
  CO_TRY_STATUS(exchange_header(protocol_header));
  CO_TRY(const Items open, co_await expect(input, Type::open));
  const BytesView host = open[1].bytes().value_or("");
  opening.container = open[0].bytes().value_or("");
  opening.vhost = host.starts_with(vhost_prefix) ? host.substr(vhost_prefix.size()) : Topology::default_vhost;
  opening.frame_max = std::clamp<size_t>(open[2].count().value_or(UINT32_MAX), Frame::bytes_least, Frame::bytes_max);
  if (const auto ms = open[4].count(); ms > 0) opening.heartbeat = std::max<Duration>(*ms * 1ms / 2, heartbeat_least);
  const Status opened = co_await broker.open(opening.vhost);
  Frame::append(pipeline.output(), 0, own_open(broker, !opened));
  if (!opened) Frame::append(pipeline.output(), 0, make::list(Type::close, {error_from(opened.error())}));
  pipeline.flush();
  // A reset could destroy the reason before the client has read it.
  if (!opened) (void)co_await with_timeout(Peer::close_limit, expect(input, Type::close));
  CO_TRY_STATUS(opened);
  co_return opening;
}

class Connection {
 public:
  Connection(Broker& broker, Pipeline& pipeline, ClientInput& input, const Opening& opening)
      : input_(input),
        session_(broker, {.vhost = opening.vhost,
                          .user = opening.user,
                          .from = pipeline.stream().remote_address(),
                          .on_progress = [this] { on_progress(); }}),
        peer_(broker, pipeline, session_, "AMQP 1-0"),
        tasks_(broker.context.executor) {
    peer_.container = opening.container;
    peer_.frame_max = opening.frame_max;
    Bytes heartbeat;
    Frame::append(heartbeat, 0, "");
    if (opening.heartbeat > 0s)
      tasks_.spawn(ClientLink::send_heartbeats(peer_.pipeline, opening.heartbeat, std::move(heartbeat)));
  }

  Task<void> run() {
    tasks_.spawn(peer_.serve_in_turn(channels_, [this](const Error& why) { close(why); }));
    do {
      session_.note_arrival();
      if (const Status taken = co_await take_frames(); !taken) close(taken.error());
    } while (!has_ended_ && co_await peer_.receive(input_, 2 * idle_time_out));
    const bool owes_close = has_ended_ && !peer_.is_closing;
    peer_.is_closing = true;
    tasks_.cancel();
    for (const auto& [number, channel] : channels_) co_await channel->end(owes_close);
    co_await session_.close();
    // For messages that were sent settled, this is the only word that they are stored.
    const Status& stored = session_.sender().failure();
    if (owes_close)
      Frame::append(peer_.pipeline.output(), 0,
                    make::list(Type::close, {stored ? make::null() : error_from(stored.error())}));
  }

 private:
  /// All that have arrived, so that they make few commands.
  Task<Status> take_frames() {
    while (!has_ended_) {
      while (peer_.pipeline.full()) co_await peer_.pipeline.progress();
      const Result<std::optional<Frame>> frame = Frame::decode(input_.rest());
      if (!frame) close(frame.error(), "amqp:connection:framing-error");
      has_ended_ = !frame;
      if (!frame || !*frame) break;
      input_.take((*frame)->size);
      has_ended_ = (*frame)->performative.type == Type::close;
      if (has_ended_ || peer_.is_closing || (*frame)->performative.type == Type::none) continue;
      if (const Status taken = co_await take(**frame); !taken) close(taken.error());
    }
    const bool is_owing =
        std::ranges::any_of(channels_, [](const auto& each) { return each.second->owes_settlements(); });
    CO_TRY_STATUS(is_owing || has_ended_ ? co_await session_.sender().drain() : co_await session_.sender().make_room());
    for (const auto& [number, channel] : channels_) channel->pay_settlements();
    on_progress();
    co_return Status();
  }

  Task<Status> take(const Frame& frame) {
    const Type type = frame.performative.type;
    const auto found = channels_.find(frame.channel);
    if (type == Type::begin) {
      if (found != channels_.end() || frame.channel > channel_max)
        co_return fail(ErrorCode::invalid_argument, "the channel of a session is in use, or above {}", channel_max);
      channels_[frame.channel] = std::make_shared<Channel>(peer_, frame.channel, frame.performative.items());
      co_return Status();
    }
    if (found == channels_.end())
      co_return fail(ErrorCode::invalid_argument, "a frame names a channel without a session");
    if (type == Type::transfer && peer_.must_admit()) CO_TRY_STATUS(co_await peer_.admit());
    if (type != Type::end) co_return co_await found->second->take(frame);
    co_await found->second->end(true);
    CO_TRY_STATUS(co_await session_.sender().drain());
    found->second->answer();
    channels_.erase(found);
    peer_.send(frame.channel, make::list(Type::end, {}));
    co_return Status();
  }

  /// The client may still answer.
  void close(const Error& why, BytesView condition = {}) {
    peer_.send(0, make::list(Type::close, {error_from(why, condition)}));
    if (!std::exchange(peer_.is_closing, true)) peer_.close_after(Peer::close_limit);
  }

  void on_progress() {
    if (const Status usable = peer_.check(); !usable) return close(usable.error());
    for (const auto& [number, channel] : channels_) channel->answer();
  }

  ClientInput& input_;
  Session session_;
  Peer peer_;
  std::map<uint16_t, std::shared_ptr<Channel>> channels_;
  bool has_ended_ = false;
  TaskGroup tasks_;
};

}  // namespace

bool is_spoken(BytesView header) {
  return header.starts_with("AMQP") && header.substr(5, 3) == protocol_header.substr(5);
}

Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  const Result<Opening> opening =
      co_await with_timeout(Peer::handshake_limit, open_connection(broker, pipeline, input));
  if (!opening) co_return;
  Connection connection(broker, pipeline, input, *opening);
  co_await connection.run();
}

}  // namespace asterism::queues::amqp1
