#include "services/queues/stomp/connection.h"

#include <charconv>

#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "services/queues/stomp/headers.h"
#include "services/queues/stomp/subscriptions.h"

namespace asterism::queues::stomp {

namespace {

constexpr Duration stomp_heartbeat_least = 500ms;
constexpr BytesView temporary_prefix = "/temp-queue/";
/// In the order of Version.
constexpr BytesView version_names[] = {"1.0", "1.1", "1.2"};

struct Greeting {
  std::optional<Principal> user{};
  Bytes vhost{}, client_id{};
  Version version = Version::v1_0;
  // 0: none.
  Duration sends_every{0}, expects_every{0};
};

Result<std::optional<Frame>> take_frame(ClientInput& input, FrameDecoder& decoder, Version version) {
  BytesView rest = input.rest();
  Result<std::optional<Frame>> frame = decoder.take(rest, version);
  input.take(input.rest().size() - rest.size());
  return frame;
}

void append_error(Bytes& out, const Error& why, std::optional<BytesView> receipt, Version version) {
  const Bytes text(cut_utf8(to_utf8(words_for_client(why)), 1000));
  Frame error{.command = "ERROR",
              .headers = {{"message", text},
                          {"version", "1.0,1.1,1.2"},
                          {"content-type", "text/plain"},
                          {"content-length", std::to_string(text.size())}},
              .body = text};
  if (receipt) error.headers.emplace_back("receipt-id", *receipt);
  error.append_to(out, version);
}

Duration interval_in(BytesView digits) {
  uint32_t ms = 0;
  digits.remove_prefix(std::min(digits.find_first_not_of(' '), digits.size()));
  std::from_chars(digits.begin(), digits.end(), ms);
  return ms == 0 ? 0s : std::max<Duration>(ms * 1ms, stomp_heartbeat_least);
}

Task<Result<Greeting>> greet(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  FrameDecoder decoder;
  // The input may have the frame already.
  CO_TRY(std::optional<Frame> frame, take_frame(input, decoder, Version::v1_0));
  while (!frame) {
    CO_TRY_STATUS(co_await input.receive());
    CO_TRY(frame, take_frame(input, decoder, Version::v1_0));
  }
  if (frame->command != "CONNECT" && frame->command != "STOMP")
    co_return fail(ErrorCode::corrupt, "the first frame must be CONNECT");
  Greeting greeting{.client_id = Bytes(frame->header("client-id").value_or(""))};
  const BytesView accepted = frame->header("accept-version").value_or("1.0");
  size_t versions = std::size(version_names);
  while (versions > 0 && !accepted.contains(version_names[versions - 1])) --versions;
  if (versions == 0) co_return fail(ErrorCode::unsupported, "the versions are 1.0, 1.1 and 1.2");
  greeting.version = static_cast<Version>(versions - 1);
  CO_TRY(greeting.user,
         co_await broker.log_in(Bytes(frame->header("login").value_or("")),
                                Bytes(frame->header("passcode").value_or("")), pipeline.stream().remote_address()));
  if (const Status opened = co_await broker.open(Bytes(Topology::default_vhost));
      !opened && opened.error().code != ErrorCode::not_found)
    co_return fail(opened.error());
  // Most clients send the name of the machine.
  const BytesView host = frame->header("host").value_or("");
  greeting.vhost = broker.exchanges.topology().vhost(host) ? host : Topology::default_vhost;
  const BytesView beats = frame->header("heart-beat").value_or("0,0");
  greeting.expects_every = interval_in(beats);
  greeting.sends_every = interval_in(beats.substr(beats.find(',') + 1));
  co_return greeting;
}

class Connection {
 public:
  Connection(Broker& broker, Pipeline& pipeline, ClientInput& input, const Greeting& greeting)
      : input_(input),
        greeting_(greeting),
        session_(broker, {.vhost = greeting.vhost,
                          .user = greeting.user,
                          .from = pipeline.stream().remote_address(),
                          .on_progress = [this] { on_progress(); }}),
        link_(broker, pipeline, session_, "STOMP"),
        tasks_(broker.context.executor) {
    link_.version = greeting.version;
    link_.client_id = greeting.client_id;
  }

  Task<void> run() {
    link_.send({.command = "CONNECTED",
                .headers = {
                    {"version", Bytes(version_names[static_cast<size_t>(link_.version)])},
                    {"server", "Asterism"},
                    {"session", fmt::format("{:x}", session_.id())},
                    {"heart-beat", fmt::format("{},{}", greeting_.sends_every / 1ms, greeting_.expects_every / 1ms)}}});
    tasks_.spawn(link_.serve_in_turn(only_, [this](const Error& why) { close(why); }));
    if (greeting_.sends_every > 0s)
      tasks_.spawn(ClientLink::send_heartbeats(link_.pipeline, greeting_.sends_every * 3 / 4, "\n"));
    do {
      session_.note_arrival();
      co_await take_frames();
    } while (!has_ended_ && co_await link_.receive(input_, 3 * greeting_.expects_every));
    const bool was_closing = std::exchange(link_.is_closing, true);
    tasks_.cancel();
    subscriptions_.close(has_ended_);
    for (auto& [id, transaction] : transactions_) transaction.roll_back();
    co_await session_.close();
    link_.is_closing = was_closing;
    co_await answer();
  }

 private:
  /// A frame whose messages or acknowledgements may be on their way.
  struct Unanswered {
    std::optional<Bytes> receipt_id{};
    std::shared_ptr<Receipt> receipt{};
    bool is_to_queue = false;
    Instant began{};
  };

  /// All that have arrived, so that they make few commands. After an error the rest is read and dropped, since closing
  /// at once could destroy the ERROR.
  Task<void> take_frames() {
    while (!has_ended_ && !link_.is_closing) {
      while (link_.pipeline.full()) co_await link_.pipeline.progress();
      const Result<std::optional<Frame>> frame = take_frame(input_, decoder_, link_.version);
      if (frame && !*frame) break;
      Unanswered pending{.began = tasks_.executor().now()};
      if (const auto id = frame ? (*frame)->header("receipt") : std::nullopt) pending.receipt_id = *id;
      const Status taken = frame ? co_await take(**frame, pending) : fail(frame.error());
      if (!taken) {
        co_await answer();
        close(taken.error(), pending.receipt_id);
      } else if (pending.receipt_id || pending.receipt) {
        unanswered_.push_back(std::move(pending));
      }
    }
    if (link_.is_closing) input_.take(input_.rest().size());
    // The receipt of DISCONNECT follows the requeuing.
    if (!has_ended_) co_await answer();
  }

  /// A receipt says that all before it is stored.
  Task<void> answer() {
    session_.sender().flush();
    if (unanswered_.empty()) co_return;
    if (const Status stored = co_await session_.sender().drain(); !stored) close(stored.error());
    for (const Unanswered& each : std::exchange(unanswered_, {})) {
      const Status outcome = each.receipt ? check_receipt(*each.receipt, each.is_to_queue) : Status();
      link_.broker.context.traffic.count(tasks_.executor().now() - each.began, !outcome);
      if (!outcome) close(outcome.error(), each.receipt_id);
      if (each.receipt_id) link_.send({.command = "RECEIPT", .headers = {{"receipt-id", *each.receipt_id}}});
    }
  }

  Task<Status> take(const Frame& frame, Unanswered& pending) {
    const Bytes& command = frame.command;
    if (command == "BEGIN") co_return begin(frame);
    Transaction* transaction = nullptr;
    if (const auto id = frame.header("transaction")) {
      const auto found = transactions_.find(*id);
      if (found == transactions_.end())
        co_return fail(ErrorCode::invalid_argument, "there is no transaction '{}'", *id);
      transaction = &found->second;
    }
    if (command == "SEND") co_return co_await send(frame, transaction, pending);
    if (command == "ACK" || command == "NACK") co_return subscriptions_.settle(frame, transaction);
    if (command == "SUBSCRIBE") co_return co_await subscriptions_.subscribe(frame);
    if (command == "UNSUBSCRIBE") co_return co_await subscriptions_.unsubscribe(frame);
    has_ended_ = command == "DISCONNECT";
    if (has_ended_) co_return Status();
    if (command != "COMMIT" && command != "ABORT")
      co_return fail(ErrorCode::corrupt, "unknown command '{:.40}'", command);
    CO_TRY(const BytesView id, frame.required("transaction"));
    if (command == "COMMIT") CO_TRY_STATUS(co_await transaction->commit());
    transaction->roll_back();
    transactions_.erase(transactions_.find(id));
    co_return Status();
  }

  Status begin(const Frame& frame) {
    TRY(const BytesView id, frame.required("transaction"));
    if (transactions_.size() >= Transaction::open_max || id.size() > name_bytes_max)
      return fail(ErrorCode::too_large, "a connection has at most {} open transactions, with names of {} bytes",
                  Transaction::open_max, name_bytes_max);
    if (transactions_.try_emplace(Bytes(id), link_).second) return {};
    return fail(ErrorCode::invalid_argument, "the transaction '{}' has begun already", id);
  }

  Task<Status> send(const Frame& frame, Transaction* transaction, Unanswered& pending) {
    if (link_.must_admit()) CO_TRY_STATUS(co_await link_.admit());
    CO_TRY(const BytesView address, frame.required("destination"));
    CO_TRY(Destination destination, Destination::parse(address, kind_in(frame, "destination-type")));
    if (!link_.destinations.is_known(destination)) {
      CO_TRY(FieldTable arguments, queue_arguments(frame));
      CO_TRY(destination, co_await link_.destinations.resolve(destination, Permission::write, std::move(arguments)));
    }
    CO_TRY(Sent sent, Sent::from(frame, link_.broker.context.clock.wall_now()));
    CO_TRY_STATUS(session_.check_user_id(sent.properties));
    if (std::optional<Bytes>& reply_to = sent.properties.reply_to;
        reply_to && reply_to->starts_with(temporary_prefix)) {
      CO_TRY(reply_to, co_await subscriptions_.reply_queue(*reply_to));
    }
    sent.message.exchange = destination.exchange;
    sent.message.routing_key = destination.key;
    CO_TRY(Publication publication, Publication::of(sent.message, std::move(sent.properties)));
    destination.add_further_keys(publication);
    if (transaction != nullptr) co_return co_await transaction->add(std::move(publication));
    pending.is_to_queue = publication.needs_queue();
    pending.receipt = std::make_shared<Receipt>();
    co_return co_await session_.publish(publication, pending.receipt);
  }

  void close(const Error& why, std::optional<BytesView> receipt = {}) {
    if (std::exchange(link_.is_closing, true)) return;
    append_error(link_.pipeline.output(), why, receipt, link_.version);
    link_.pipeline.flush();
    link_.close_after(1s);
  }

  void on_progress() {
    if (const Status usable = link_.check(); !usable) close(usable.error());
  }

  ClientInput& input_;
  const Greeting& greeting_;
  FrameDecoder decoder_;
  Session session_;
  Link link_;
  Subscriptions subscriptions_{link_};
  const std::map<uint16_t, Subscriptions*> only_{{0, &subscriptions_}};
  std::map<Bytes, Transaction, std::less<>> transactions_;
  std::vector<Unanswered> unanswered_;
  bool has_ended_ = false;
  TaskGroup tasks_;
};

}  // namespace

Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  const Result<Greeting> greeting = co_await with_timeout(Link::handshake_limit, greet(broker, pipeline, input));
  if (!greeting) co_return append_error(pipeline.output(), greeting.error(), {}, Version::v1_0);
  Connection connection(broker, pipeline, input, *greeting);
  co_await connection.run();
}

}  // namespace asterism::queues::stomp
