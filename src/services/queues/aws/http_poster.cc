#include "services/queues/aws/http_poster.h"

#include <set>

#include "engine/base/hash.h"
#include "front/http/http_client.h"
#include "services/queues/aws/delivery_policy.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/aws/http_subscriptions.h"
#include "services/queues/aws/settings.h"

namespace asterism::queues::aws {

namespace {

constexpr Duration post_limit = 15s, post_lease = post_limit + 5s;
constexpr Duration ready_wait = 1h, pause_after_error = 1s, dead_letter_retry = 1min, post_warning_every = 1min;
constexpr uint32_t posts_at_once = 4;
constexpr size_t post_response_bytes_max = 256 << 10;

/// One subscription on one node.
class HttpSubscriber {
 public:
  HttpSubscriber(Broker& broker, Bytes queue) : broker_(broker), name_(std::move(queue)) {}

  Task<void> run() {
    while (true) {
      const Status ended = co_await post_until_error();
      // The subscription may be gone, the queue changed, or the group without a leader. Only the host stays forbidden.
      if (ended.error().code == ErrorCode::unauthorized) {
        warn(ended.error().message);
        co_return;
      }
      co_await sleep_for(pause_after_error);
    }
  }

 private:
  Instant now() const { return broker_.context.executor.now(); }

  void warn(std::string_view text) {
    if (warned_ && now() - *warned_ < post_warning_every) return;
    warned_ = now();
    broker_.context.log.warning("the subscriber {} of the SNS topic {}: {}", url_.host, binding_.source, text);
  }

  /// Errors: unauthorized, if this node must not post there; not_found.
  Status read_subscription() {
    TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(Topology::default_vhost));
    const std::vector<const Binding*> bindings = host->bindings_to(name_, false);
    const auto found = std::ranges::find_if(bindings, [](const Binding* each) { return is_http_subscription(*each); });
    if (found == bindings.end()) return fail(ErrorCode::not_found, "the subscription is deleted");
    binding_ = **found;
    url_ = parse_url(sns_attribute(binding_.decoded_arguments, "Endpoint")).value_or(Url());
    network_ = url_.tls ? broker_.context.outside_tls : broker_.context.outside;
    if (network_ == nullptr || !is_allowed_host(broker_.context.settings.text(sns_hosts_setting), url_))
      return fail(ErrorCode::unauthorized, "the setting {} does not allow it, so its messages wait in the queue {}",
                  sns_hosts_setting.name, name_);
    TRY(const FieldTable topic, FieldTable::decode(host->exchange(binding_.source)->definition.arguments()));
    const BytesView own_policy = sns_attribute(binding_.decoded_arguments, "DeliveryPolicy");
    policy_ = DeliveryPolicy::from(own_policy, sns_attribute(topic, "DeliveryPolicy")).value_or(DeliveryPolicy());
    return {};
  }

  Task<Status> post_until_error() {
    CO_TRY_STATUS(read_subscription());
    CO_TRY(const proto::QueueInfo info, co_await broker_.groups.describe(queue_name(Topology::default_vhost, name_)));
    queue_ = info.definition().queue();
    proto::Question question;
    *question.mutable_queue() = queue_;
    question.set_ready_at_revision(info.definition().revision());
    const uint32_t group = broker_.groups.group_of(queue_);
    while (true) {
      CO_TRY(const auto ready,
             co_await broker_.groups.wait(group, question, key::state(queue_.id()), now() + ready_wait));
      if (ready) CO_TRY_STATUS(co_await post_ready());
    }
  }

  Task<Status> post_ready() {
    MemoryShare::Hold memory(&broker_.memory);
    proto::Command command;
    *command.mutable_queue() = queue_;
    command.mutable_receive()->set_most(memory.share_is_used_up() ? 1 : posts_at_once);
    command.mutable_receive()->set_lease_ms(post_lease / 1ms);
    CO_TRY(const proto::Outcome outcome, co_await broker_.groups.propose(std::move(command)));
    if (outcome.leased().empty()) co_return Status();  // another node was faster
    memory.set(2 * outcome.ByteSizeLong());            // each request has a copy
    // Otherwise a node that lags could take a confirmed subscription for pending, and delete its messages.
    CO_TRY_STATUS(co_await broker_.exchanges.refresh());
    CO_TRY_STATUS(read_subscription());
    TaskGroup posts(broker_.context.executor);
    for (const proto::Leased& each : outcome.leased()) posts.spawn(post_and_settle(each));
    if (policy_.posts_per_second > 0)
      co_await sleep_for(Duration(1s) * outcome.leased_size() / policy_.posts_per_second);
    co_await posts.join();
    co_return Status();
  }

  Task<void> post_and_settle(const proto::Leased& leased) {
    const std::optional<Duration> retry_after = co_await post(leased);
    proto::Command command;
    *command.mutable_queue() = queue_;
    auto& change = *command.mutable_change_leases()->add_changes();
    *change.mutable_handle() = leased.handle();
    if (retry_after) change.set_lease_ms(*retry_after / 1ms);
    // After an error the lease ends by itself, and the message is posted again.
    (void)co_await broker_.groups.propose(std::move(command));
  }

  /// Returns the time until the next attempt. None: the message is deleted.
  Task<std::optional<Duration>> post(const proto::Leased& leased) {
    const Result<Message> message = Message::decode(leased.message());
    if (!message) co_return dead_letter_retry;
    // Another protocol has published it to the topic before the endpoint has agreed.
    if (is_pending(binding_) && !is_confirmation(*message)) co_return std::nullopt;
    if (message->is_large()) {
      warn(fmt::format("a message of {} bytes is too large to post, and stays in the queue {}", message->body_bytes(),
                       name_));
      co_return dead_letter_retry;
    }
    const Result<HttpResponse> response = co_await http_call(*network_, request_for(*message, leased.handle()));
    if (response && response->status / 100 == 2) {
      ++broker_.delivered;
      co_return std::nullopt;
    }
    const bool is_transient = !response || response->status >= 500 || response->status == 429;
    const std::optional<Duration> delay = policy_.delay_after(leased.handle().deliveries());
    if (is_transient && delay) co_return delay;
    const Bytes target = is_confirmation(*message) ? "" : dead_letter_queue_in(binding_.decoded_arguments);
    if (!target.empty()) co_return co_await redrive(*message, target);
    broker_.discards.note(Discard::undeliverable, queue_.vhost(), name_);
    warn("a message is given up: " +
         (response ? fmt::format("status {}", response->status) : response.error().message));
    co_return std::nullopt;
  }

  /// Returns as post() does.
  Task<std::optional<Duration>> redrive(Message message, Bytes target) {
    message.prepare_move();
    proto::Command command;
    *command.mutable_queue() = queue_name(Topology::default_vhost, target);
    command.mutable_enqueue()->add_messages(message.encode());
    const Result<proto::Outcome> outcome = co_await broker_.groups.propose(std::move(command));
    if (outcome && !outcome->missing() && outcome->refused().empty()) co_return std::nullopt;
    warn(fmt::format("a message stays, because the dead-letter queue {} has not taken it", target));
    co_return dead_letter_retry;
  }

  /// No message that has passed the topic has an empty exchange.
  static bool is_confirmation(const Message& message) {
    return message.exchange.empty() && message.routing_key == confirmation_type;
  }

  HttpCall request_for(const Message& message, const proto::Handle& handle) const {
    const bool is_of_sns = message.envelope.starts_with(Message::sqs_envelope);
    const Bytes place = name_ + handle.place().SerializeAsString();
    std::string id = uuid_of(xxh3(place, handle.arrival_us()), xxh3(place));
    if (is_of_sns) id = Properties::decode(message.properties).value_or(Properties()).message_id.value_or(id);
    const BytesView region = binding_.decoded_arguments.text(http_region_argument);
    HttpCall call{.to = url_.address,
                  .host = url_.host,
                  .method = HttpMethod::post,
                  .target = url_.target,
                  .body = Bytes(message.body),
                  .limit = post_limit,
                  .response_bytes_max = post_response_bytes_max};
    call.headers = {{"Content-Type", policy_.content_type},
                    {"User-Agent", "Amazon Simple Notification Service Agent"},
                    {"x-amz-sns-message-type", Bytes(is_confirmation(message) ? confirmation_type : notification_type)},
                    {"x-amz-sns-message-id", id},
                    {"x-amz-sns-topic-arn", percent_encode(arn_of("sns", region, binding_.source), ":")}};
    if (is_confirmation(message)) return call;
    call.headers.emplace_back("x-amz-sns-subscription-arn", percent_encode(subscription_arn(region, binding_), ":"));
    if (!is_of_sns || message.routing_key != notification_type)
      call.headers.emplace_back("x-amz-sns-rawdelivery", "true");
    return call;
  }

  Broker& broker_;
  const Bytes name_;
  proto::QueueName queue_;
  std::optional<Instant> warned_;
  // Set by read_subscription(), while no request is in flight.
  Binding binding_;
  Url url_;
  Network* network_ = nullptr;
  DeliveryPolicy policy_;
};

Task<void> serve_subscriber(Broker& broker, Bytes queue) {
  HttpSubscriber subscriber(broker, std::move(queue));
  co_await subscriber.run();
}

}  // namespace

HttpPoster::HttpPoster(Broker& broker) : broker_(broker), tasks_(broker.context.executor) {
  broker.context.member.metadata.state().on_change([this] { topology_news_.wake_all(); });
}

void HttpPoster::start() {
  if (broker_.context.settings.is_set(sns_hosts_setting)) tasks_.spawn(follow_topology());
}

void HttpPoster::stop() {
  tasks_.cancel();
  subscribers_.clear();
}

Task<void> HttpPoster::follow_topology() {
  while (true) {
    std::set<Bytes> queues;
    for (const Binding* each : http_subscriptions(broker_.exchanges.topology())) queues.insert(each->destination);
    std::erase_if(subscribers_, [&](const auto& each) { return !queues.contains(each.first); });
    for (const Bytes& queue : queues) {
      const auto [subscriber, is_new] = subscribers_.try_emplace(queue, tasks_.executor());
      if (is_new) subscriber->second.spawn(serve_subscriber(broker_, queue));
    }
    co_await topology_news_.wait();
  }
}

}  // namespace asterism::queues::aws
