#include "services/queues/amqp/connection.h"

#include "engine/runtime/timeout.h"
#include "services/queues/amqp/channel.h"
#include "services/queues/amqp/handshake.h"

namespace asterism::queues::amqp {

namespace {

class Connection {
 public:
  Connection(Broker& broker, Pipeline& pipeline, ClientInput& input, Agreement agreement)
      : broker_(broker),
        pipeline_(pipeline),
        input_(input),
        agreement_(std::move(agreement)),
        session_(broker, {.vhost = agreement_.vhost,
                          .user = agreement_.user,
                          .from = pipeline.stream().remote_address(),
                          .on_progress = [this] { on_progress(); }}),
        link_(broker, pipeline, session_, "AMQP 0-9-1"),
        tasks_(broker.context.executor) {
    link_.frame_max = agreement_.frame_max;
    link_.takes_cancels = agreement_.takes_cancels;
    link_.describe = [this](proto::ClientConnection& out) {
      out.set_client_properties(agreement_.client_properties);
      for (const auto& [number, channel] : channels_)
        if (!channel->is_closed()) *out.add_channels() = channel->describe();
    };
  }

  Task<void> run() {
    tasks_.spawn(link_.serve_in_turn(channels_, [this](const Error& why) { close(why); }));
    Bytes heartbeat;
    Frame().append_to(heartbeat);
    if (agreement_.heartbeat > 0s)
      tasks_.spawn(ClientLink::send_heartbeats(link_.pipeline, agreement_.heartbeat / 2, std::move(heartbeat)));
    while (!has_ended_ && co_await receive()) co_await take_frames();
    link_.is_closing = true;
    tasks_.cancel();
    for (const auto& [number, channel] : channels_) channel->close();
    co_await session_.close();
    if (!owes_close_ok_) co_return;
    // Without confirms, connection.close-ok is the only word that the messages are stored.
    if (const Status& stored = session_.sender().failure(); !stored)
      co_return send_close(pipeline_, 0, stored.error(), MethodId::none);
    Method{.id = MethodId::connection_close_ok}.append_to(pipeline_.output(), 0);
    pipeline_.flush();
    // The client closes the socket. amqp091-go reports an error if the end of the stream overtakes close-ok.
    (void)co_await with_timeout(Link::close_limit, discard_input());
  }

 private:
  Instant now() const { return broker_.context.executor.now(); }

  Task<Status> discard_input() {
    while (true) {
      input_.take(input_.rest().size());
      CO_TRY_STATUS(co_await input_.receive());
    }
  }

  Task<Status> receive() {
    session_.note_arrival();
    return link_.receive(input_, agreement_.heartbeat == 0s ? 0s : 2 * agreement_.heartbeat + 1s);
  }

  /// All that have arrived, so that they make few commands.
  Task<void> take_frames() {
    while (!has_ended_) {
      while (pipeline_.full()) co_await pipeline_.progress();
      const Result<std::optional<Frame>> frame = take_frame(input_);
      if (!frame) {
        close({ReplyCode::frame_error, frame.error().message});
        has_ended_ = true;
      }
      if (!frame || !*frame) break;
      const Verdict verdict = co_await take(**frame);
      if (!verdict) refuse_on((*frame)->channel, verdict.error());
    }
    (void)co_await session_.sender().make_room();
    on_progress();
  }

  Task<Verdict> take(const Frame& frame) {
    if (frame.type == FrameType::heartbeat) co_return Verdict();
    const auto found = channels_.find(frame.channel);
    Channel* channel = found != channels_.end() ? found->second.get() : nullptr;
    if (frame.type != FrameType::method) {
      if (link_.is_closing || (channel != nullptr && channel->is_closed())) co_return Verdict();
      if (channel == nullptr) co_return refuse(ReplyCode::unexpected_frame, "content on a channel that is not open");
      co_return co_await channel->take_content(frame);
    }
    CO_TRY(const Method method, Method::decode(frame.payload));
    latest_ = method.id;
    if (frame.channel == 0) co_return take_connection_method(method);
    if (link_.is_closing) co_return Verdict();
    if (method.id == MethodId::channel_open) co_return open_channel(frame.channel);
    if (method.id == MethodId::channel_close_ok && channel == nullptr) co_return Verdict();
    if (channel == nullptr) co_return refuse(ReplyCode::channel_error, "expected 'channel.open'");
    if (method.id == MethodId::channel_close || method.id == MethodId::channel_close_ok)
      co_return co_await close_channel(frame.channel, method.id == MethodId::channel_close);
    if (channel->is_closed()) co_return Verdict();
    if (method.id != MethodId::basic_publish) co_return co_await take_counted(*channel, method);
    if (link_.must_admit()) co_await admit_message();
    co_return co_await channel->take(method);
  }

  /// A publisher counts its messages when they have their outcomes.
  Task<Verdict> take_counted(Channel& channel, const Method& method) {
    const Instant began = now();
    Verdict verdict = co_await channel.take(method);
    const Duration took = now() - began;
    broker_.context.traffic.count(took, !verdict);
    broker_.context.executor.meter().note_request("AMQP method", took);
    co_return verdict;
  }

  /// Waits while the user is too fast, or the disk too full.
  Task<void> admit_message() {
    co_await link_.wait_for_rate();
    if (!broker_.groups.lacks_disk()) co_return;
    if (agreement_.takes_blocked) link_.send(0, {.id = MethodId::connection_blocked, .reply_text = "low on disk"});
    co_await link_.wait_for_disk();
    if (pipeline_.closed()) has_ended_ = true;
    if (agreement_.takes_blocked) link_.send(0, {.id = MethodId::connection_unblocked});
  }

  Verdict take_connection_method(const Method& method) {
    owes_close_ok_ = method.id == MethodId::connection_close;
    has_ended_ = owes_close_ok_ || method.id == MethodId::connection_close_ok;
    if (has_ended_ || link_.is_closing) return {};
    if (method.id != MethodId::connection_update_secret)
      return refuse(ReplyCode::command_invalid, "unexpected method on channel 0");
    link_.send(0, {.id = MethodId::connection_update_secret_ok});
    return {};
  }

  Verdict open_channel(uint16_t number) {
    if (number > agreement_.channel_max)
      return refuse(ReplyCode::not_allowed, fmt::format("the highest channel is {}", agreement_.channel_max));
    if (channels_.contains(number)) return refuse(ReplyCode::channel_error, "second 'channel.open' seen");
    channels_[number] = std::make_shared<Channel>(link_, number);
    link_.send(number, {.id = MethodId::channel_open_ok});
    return {};
  }

  /// Once it is answered, what the channel has published is stored, and its deliveries are ready again.
  Task<Verdict> close_channel(uint16_t number, bool answers) {
    channels_.at(number)->close();
    CO_TRY_STATUS(co_await session_.sender().drain());
    channels_.erase(number);
    if (answers) link_.send(number, {.id = MethodId::channel_close_ok});
    co_return Verdict();
  }

  void refuse_on(uint16_t number, const Refusal& refusal) {
    const auto found = channels_.find(number);
    if (refusal.closes_connection() || found == channels_.end()) return close(refusal);
    found->second->publisher().answer();
    found->second->close();
    if (!link_.is_closing) send_close(pipeline_, number, refusal, latest_);
  }

  /// The client may still answer.
  void close(const Refusal& refusal) {
    if (std::exchange(link_.is_closing, true)) return;
    send_close(pipeline_, 0, refusal, refusal.code == ReplyCode::connection_forced ? MethodId::none : latest_);
    link_.close_after(Link::close_limit);
  }

  void on_progress() {
    if (const Status usable = link_.check(); !usable) return close(usable.error());
    for (const auto& [number, channel] : channels_)
      if (!channel->is_closed()) channel->publisher().answer();
  }

  Broker& broker_;
  Pipeline& pipeline_;
  ClientInput& input_;
  const Agreement agreement_;
  Session session_;
  Link link_;
  std::map<uint16_t, std::shared_ptr<Channel>> channels_;
  MethodId latest_ = MethodId::none;
  bool has_ended_ = false, owes_close_ok_ = false;
  TaskGroup tasks_;
};

}  // namespace

Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  auto agreement = co_await with_timeout(Link::handshake_limit, shake_hands(broker, pipeline, input));
  if (!agreement) co_return;
  Connection connection(broker, pipeline, input, std::move(*agreement));
  co_await connection.run();
}

}  // namespace asterism::queues::amqp
