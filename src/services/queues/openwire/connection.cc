#include "services/queues/openwire/connection.h"

#include "engine/runtime/slices.h"
#include "services/queues/openwire/local_transaction.h"
#include "services/queues/openwire/translation.h"

namespace asterism::queues::openwire {

namespace {

constexpr size_t producer_windows_max = 10'000;
/// An acknowledgement of more messages lets other clients run afterwards.
constexpr int32_t quick_ack_messages_max = 1000;

/// A command whose effects may be on their way to the groups.
struct Unanswered {
  std::optional<int32_t> command{};  // none: the client wants no response
  Instant began{};
  Status outcome{};
  bool is_commit = false;
  /// No call of the application waits for the response, so its ExceptionListener must get an error.
  bool is_replayed = false;

  // Of a message.
  std::shared_ptr<Receipt> receipt{};
  bool needs_queue = false;
  bool is_in_transaction = false, is_to_temporary = false;
  std::optional<Id> windowed_producer{};
  int32_t window_bytes = 0;

  bool needs_answer() const { return command || !outcome || receipt || windowed_producer; }
};

class Connection {
 public:
  Connection(Broker& broker, Transport& transport, std::optional<Principal> user, const ConnectionInfo& info)
      : transport_(transport),
        has_failover_(info.has_failover),
        is_replaying_(info.is_reconnect),
        session_(broker, {.vhost = Bytes(Topology::default_vhost),
                          .user = std::move(user),
                          .from = transport.pipeline.stream().remote_address(),
                          .on_progress = [this] { on_progress(); }}),
        link_(broker, transport.pipeline, session_, "OpenWire"),
        tasks_(broker.context.executor) {
    link_.client_id = info.client_id;
  }

  Task<bool> run() {
    tasks_.spawn(link_.serve_in_turn(turns_, [this](const Error& why) { close(why); }));
    do {
      session_.note_arrival();
      co_await take_commands();
    } while (!has_ended_ && co_await link_.receive(transport_.input, transport_.silence_max));
    tasks_.cancel();
    transactions_.clear();
    for (const auto& [turn, consumer] : turns_)
      consumer->stop(removal_ ? removal_->last_delivered : RemoveInfo::unknown_delivery);
    co_await session_.close();
    co_await answer();
    co_return removal_ && !link_.is_closing;
  }

 private:
  /// All that have arrived, so that they make few commands of the groups.
  Task<void> take_commands() {
    while (!has_ended_ && !link_.is_closing) {
      while (link_.pipeline.full()) co_await link_.pipeline.progress();
      const Result<std::optional<Command>> command = transport_.take_command(Frame::bytes_max);
      if (!command) close(command.error());
      if (!command || !*command) break;
      co_await take_command(**command);
    }
    // Closing with unread input could destroy the ConnectionError.
    if (link_.is_closing) transport_.input.take(transport_.input.rest().size());
    // The response to the removal of the connection follows the requeuing.
    if (!has_ended_) co_await answer();
  }

  Task<void> take_command(const Command& command) {
    if (std::holds_alternative<KeepAliveInfo>(command.body)) {
      if (command.wants_response) append_keep_alive(link_.pipeline.output());
      co_return;
    }
    pending_ = {.began = tasks_.executor().now()};
    if (command.wants_response) pending_.command = command.id;
    Status outcome = command.support;
    if (outcome.has_value())
      outcome = co_await std::visit([this](const auto& body) { return take(body); }, command.body);
    if (const auto* message = std::get_if<JmsMessage>(&command.body)) note_sent(*message, outcome);
    // The client's lost connection may still hold a subscription or a temporary queue, so it must replay again.
    const bool is_too_early = !outcome && pending_.is_replayed && outcome.error().code == ErrorCode::already_exists;
    if (!outcome && (!is_refusal(outcome.error()) || is_too_early)) co_return close(outcome.error());
    pending_.outcome = std::move(outcome);
    if (pending_.needs_answer()) unanswered_.push_back(std::move(pending_));
  }

  /// A response says that its command and all before it are stored.
  Task<void> answer() {
    session_.sender().flush();
    if (!unanswered_.empty())
      if (const Status stored = co_await session_.sender().drain(); !stored) close(stored.error());
    if (link_.is_closing) co_return;
    for (const Unanswered& each : std::exchange(unanswered_, {})) append_answer(each, link_.pipeline.output());
    link_.pipeline.flush();
  }

  void append_answer(const Unanswered& each, Bytes& out) {
    const Status outcome = each.outcome && each.receipt ? check_receipt(*each.receipt, each.needs_queue) : each.outcome;
    link_.broker.context.traffic.count(tasks_.executor().now() - each.began, !outcome);
    if (each.windowed_producer) append_producer_ack(out, *each.windowed_producer, each.window_bytes);
    if (outcome.has_value()) {
      if (each.command) append_response(out, *each.command);
      return;
    }
    const bool lacks_queue = outcome.error().code == ErrorCode::not_found;
    if (lacks_queue) link_.destinations.forget_all();
    JavaException exception = JavaException::of(outcome.error());
    if (each.is_commit) exception.class_name = "javax.jms.TransactionRolledBackException";
    if (each.command) append_response(out, *each.command, exception);
    const bool is_reported = (each.command && !each.is_replayed) || each.is_in_transaction;
    // Spring reopens a connection after a ConnectionError, which a reply to a client that has gone is not worth.
    const bool is_late_reply = each.is_to_temporary && lacks_queue;
    if (!is_reported && !is_late_reply) append_connection_error(out, exception);
  }

  Task<Status> take(const NoEffect&) { co_return Status(); }

  Task<Status> take(const ShutdownInfo&) {
    has_ended_ = true;
    co_return Status();
  }

  template <class Other>
  Task<Status> take(const Other&) {
    co_return fail(ErrorCode::invalid_argument, "the connection is open already");
  }

  Task<Status> take(const ProducerInfo& info) {
    if (info.destination.type != Type::null) {
      link_.destinations.forget_all();
      CO_TRY(const Destination target, co_await link_.resolve(info.destination, Permission::write));
      CO_TRY_STATUS(co_await session_.check_publish({.exchange = target.exchange, .routing_keys = {target.key}}));
    }
    if (!info.has_window) co_return Status();
    if (windowed_producers_.size() >= producer_windows_max)
      co_return fail(ErrorCode::too_large, "a connection has at most {} producers with a window", producer_windows_max);
    windowed_producers_.insert(info.id);
    co_return Status();
  }

  Task<Status> take(const JmsMessage& sent) {
    is_replaying_ = false;
    if (link_.must_admit()) CO_TRY_STATUS(co_await link_.admit());
    CO_TRY(const Destination target, co_await link_.resolve(sent.destination, Permission::write));
    Result<Arrived> arrived;
    co_await in_slices_if(sent.content.value_or("").size() > body_piece_bytes,
                          [&] { arrived = Arrived::from(sent, link_.broker.context.clock.wall_now()); });
    if (!arrived) co_return fail(arrived.error());
    CO_TRY(Publication publication, publication_of(sent, *arrived, target));
    if (sent.transaction) {
      CO_TRY(LocalTransaction * transaction, find_transaction(*sent.transaction));
      transaction->session = sent.id.key.producer.session;
      co_return co_await transaction->add(std::move(publication));
    }
    pending_.needs_queue = publication.needs_queue();
    pending_.receipt = std::make_shared<Receipt>();
    co_return co_await session_.publish(publication, pending_.receipt);
  }

  Result<Publication> publication_of(const JmsMessage& sent, Arrived& arrived, const Destination& target) const {
    if (!target.is_queue()) arrived.properties.headers->set(origin_header, Field::of_text(link_.client_id));
    // After a failover the client sends a message again whose response it has missed.
    const bool may_be_repeated = has_failover_ && pending_.command && !sent.transaction;
    if (may_be_repeated && arrived.deduplication_id.empty()) arrived.deduplication_id = *arrived.properties.message_id;
    Message message = arrived.message();
    message.exchange = target.exchange;
    message.routing_key = target.key;
    TRY(Publication publication, Publication::of(message, std::move(arrived.properties)));
    target.add_further_keys(publication);
    return publication;
  }

  /// Also for a message that the codec has refused.
  void note_sent(const JmsMessage& sent, const Status& outcome) {
    pending_.is_to_temporary = sent.destination.is_temporary();
    if (!pending_.command && windowed_producers_.contains(sent.id.key.producer)) {
      pending_.windowed_producer = sent.id.key.producer;
      pending_.window_bytes = sent.window_bytes();
    }
    const auto transaction = sent.transaction ? transactions_.find(*sent.transaction) : transactions_.end();
    pending_.is_in_transaction = transaction != transactions_.end();
    if (pending_.is_in_transaction && !outcome) transaction->second.spoil(outcome.error());
  }

  Task<Status> take(const ConsumerInfo& info) {
    pending_.is_replayed = is_replaying_;
    if (Advisories::are_wanted_by(info)) {
      link_.advisories.subscribe(info);
      co_return Status();
    }
    // A client may both replay a consumer and repeat its request for it.
    if (turn_of_.contains(info.id)) co_return Status();
    if (turns_.size() >= Inbox::consumers_max)
      co_return fail(ErrorCode::too_large, "a connection has at most {} consumers", Inbox::consumers_max);
    const auto consumer = std::make_shared<Consumer>(link_, info);
    if (const Status opened = co_await consumer->open(info); !opened) {
      if (is_refusal(opened.error())) CO_TRY_STATUS(co_await consumer->unsubscribe());
      co_return opened;
    }
    while (turns_.contains(last_turn_)) ++last_turn_;
    turns_[last_turn_] = consumer;
    turn_of_[info.id] = last_turn_;
    if (is_replaying_ && replayed_sessions_.size() < Inbox::consumers_max) replayed_sessions_.insert(info.id.session);
    link_.deliverable.wake_all();
    co_return Status();
  }

  Task<Status> take(const ConsumerControl& control) {
    is_replaying_ = false;
    if (const auto consumer = find_consumer(control.consumer)) consumer->set_prefetch(control.prefetch);
    co_return Status();
  }

  Task<Status> take(const MessagePull& pull) {
    is_replaying_ = false;
    if (const auto consumer = find_consumer(pull.consumer)) consumer->pull(pull.timeout_ms);
    co_return Status();
  }

  /// An acknowledgement from before a failover may name messages or consumers that this connection does not have. Those
  /// messages are back in their queues.
  Task<Status> take(const MessageAck& ack) {
    const std::shared_ptr<Consumer> consumer = find_consumer(ack.consumer);
    const bool consumes = ack.kind == MessageAck::Kind::standard || ack.kind == MessageAck::Kind::individual;
    if (ack.transaction && consumes) {
      CO_TRY(LocalTransaction * transaction, find_transaction(*ack.transaction));
      transaction->session = ack.consumer.session;
      transaction->acknowledge(consumer, ack);
    } else if (consumer) {
      CO_TRY_STATUS(co_await consumer->acknowledge(ack));
    }
    if (ack.count > quick_ack_messages_max) co_await sleep_for(1ms);
    co_return Status();
  }

  Task<Status> take(const TransactionInfo& info) {
    using enum TransactionInfo::Step;
    is_replaying_ = false;
    if (info.step == begin) {
      if (transactions_.size() >= Transaction::open_max)
        co_return fail(ErrorCode::too_large, "a connection has at most {} open transactions", Transaction::open_max);
      transactions_.try_emplace(*info.id, link_);
      co_return Status();
    }
    Status outcome;
    if (info.step == commit) {
      pending_.is_commit = true;
      CO_TRY(LocalTransaction * transaction, find_transaction(*info.id));
      // A client replays the messages of an open transaction, but not the acknowledgements that it had sent.
      const bool may_be_replayed = transaction->session && replayed_sessions_.erase(*transaction->session) > 0;
      if (may_be_replayed && !transaction->has_acknowledged())
        transaction->spoil(
            {ErrorCode::invalid_argument, "a failover may have lost the transaction's acknowledgements"});
      outcome = co_await transaction->commit();
    }
    transactions_.erase(*info.id);
    co_return outcome;
  }

  Task<Status> take(const DestinationInfo& info) {
    pending_.is_replayed = is_replaying_;
    // A topic is only a routing key.
    if (info.destination.is_topic()) co_return Status();
    const Bytes& name = info.destination.name;
    if (name.empty()) co_return fail(ErrorCode::invalid_argument, "a destination needs a name");
    if (info.removes) {
      link_.destinations.forget_all();
      CO_TRY_STATUS(co_await session_.delete_queue(name, true, false));
    } else if (info.destination.is_temporary()) {
      CO_TRY_STATUS(co_await link_.destinations.make_temporary_queue(name));
    } else {
      CO_TRY_STATUS(co_await link_.resolve(info.destination, Permission::write));
    }
    co_return Status();
  }

  Task<Status> take(const RemoveSubscriptionInfo& info) {
    const Bytes queue = subscription_queue(link_.client_id, info.name);
    CO_TRY_STATUS(co_await link_.destinations.find_subscription(queue));
    CO_TRY_STATUS(co_await session_.delete_queue(queue, true, false));
    co_return Status();
  }

  Task<Status> take(const RemoveInfo& info) {
    if (info.id.type == Type::connection_id) {
      removal_ = info;
      has_ended_ = true;
      co_return Status();
    }
    // The ids of one session are neighbours.
    Id first = info.id;
    if (first.type == Type::session_id) first.value = INT64_MIN;
    first.type = Type::producer_id;
    for (auto each = windowed_producers_.lower_bound(first);
         each != windowed_producers_.end() && each->is_within(info.id);)
      each = windowed_producers_.erase(each);
    first.type = Type::consumer_id;
    std::vector<std::shared_ptr<Consumer>> removed;
    for (auto each = turn_of_.lower_bound(first); each != turn_of_.end() && each->first.is_within(info.id);) {
      removed.push_back(turns_.extract(each->second).mapped());
      removed.back()->stop(info.last_delivered);
      each = turn_of_.erase(each);
    }
    for (const auto& consumer : removed) CO_TRY_STATUS(co_await consumer->unsubscribe());
    co_return Status();
  }

  /// Null if there is none.
  std::shared_ptr<Consumer> find_consumer(const Id& id) const {
    const auto found = turn_of_.find(id);
    return found != turn_of_.end() ? turns_.at(found->second) : nullptr;
  }

  Result<LocalTransaction*> find_transaction(int64_t id) {
    const auto found = transactions_.find(id);
    if (found == transactions_.end()) return fail(ErrorCode::invalid_argument, "the transaction {} is not open", id);
    return &found->second;
  }

  /// A client with failover gets no error, so it repeats its open requests at another node, unseen by its application.
  void close(const Error& why) {
    if (std::exchange(link_.is_closing, true)) return;
    if (!has_failover_) append_connection_error(link_.pipeline.output(), JavaException::of(why));
    link_.pipeline.flush();
    link_.close_after(1s);
  }

  void on_progress() {
    if (const Status usable = link_.check(); !usable) close(usable.error());
  }

  Transport& transport_;
  const bool has_failover_;
  bool is_replaying_;  // until the first command that cannot belong to the replay of consumers and destinations
  Session session_;
  Link link_;
  std::map<uint16_t, std::shared_ptr<Consumer>> turns_;
  std::map<Id, uint16_t> turn_of_;
  uint16_t last_turn_ = 0;
  std::set<Id> windowed_producers_;
  std::map<int64_t, LocalTransaction> transactions_;
  std::set<int64_t> replayed_sessions_;  // that had consumers before a failover, and have not committed since
  Unanswered pending_;                   // the command that is being taken
  std::vector<Unanswered> unanswered_;
  bool has_ended_ = false;
  std::optional<RemoveInfo> removal_;  // of the connection
  TaskGroup tasks_;
};

}  // namespace

Result<std::optional<Command>> Transport::take_command(size_t frame_bytes_max) {
  BytesView rest = input.rest();
  const std::optional<Frame> frame = decoder.take(rest, frame_bytes_max);
  input.take(input.rest().size() - rest.size());
  if (!frame) return std::nullopt;
  TRY(Command command, Command::decode(*frame));
  return command;
}

Task<bool> serve_connection(Broker& broker, Transport& transport, std::optional<Principal> user, const Command& login) {
  if (login.wants_response) append_response(transport.pipeline.output(), login.id);
  Connection connection(broker, transport, std::move(user), std::get<ConnectionInfo>(login.body));
  co_return co_await connection.run();
}

}  // namespace asterism::queues::openwire
