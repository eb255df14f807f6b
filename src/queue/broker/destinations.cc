#include "queue/broker/destinations.h"

#include "queue/store/policy.h"

namespace asterism::queue {

namespace {

constexpr size_t known_destinations_max = 1000;
constexpr BytesView source_argument = "x-jms-source";
/// For a shared subscription whose first consumer never comes.
constexpr int64_t unused_subscription_ms = 60'000;

struct AddressForm {
  enum class Kind : uint8_t { queue, existing_queue, topic, exchange };
  BytesView prefix;
  Kind kind;
  bool is_escaped = false;
};

constexpr AddressForm address_forms[] = {{"/queue/", AddressForm::Kind::queue},
                                         {"queue://", AddressForm::Kind::queue},
                                         {"/amq/queue/", AddressForm::Kind::existing_queue},
                                         {"/queues/", AddressForm::Kind::existing_queue, true},
                                         {"/topic/", AddressForm::Kind::topic},
                                         {"topic://", AddressForm::Kind::topic},
                                         {"/exchange/", AddressForm::Kind::exchange},
                                         {"/exchanges/", AddressForm::Kind::exchange, true}};

FieldTable with_priorities(FieldTable arguments) {
  if (arguments.find("x-max-priority") == nullptr) arguments.set(priorities_argument, Field::of_flag(true));
  return arguments;
}

}  // namespace

Result<Destination> Destination::parse(BytesView address, Kind kind) {
  using enum AddressForm::Kind;
  AddressForm form{.prefix = "", .kind = kind == Kind::topic ? topic : queue};
  for (const AddressForm& each : address_forms)
    if (address.starts_with(each.prefix)) form = each;
  const BytesView rest = address.substr(form.prefix.size());
  Destination found{.exchange = Bytes(form.kind == topic ? topic_exchange : ""),
                    .key = Bytes(rest),
                    .must_exist = form.kind == existing_queue,
                    .may_be_topic = form.prefix.empty() && kind == Kind::either};
  if (form.kind == exchange) {
    found.exchange = rest.substr(0, rest.find('/'));
    found.key = rest.substr(std::min(found.exchange.size() + 1, rest.size()));
  }
  for (Bytes* part : {&found.exchange, &found.key}) {
    TRY(*part, form.is_escaped ? percent_decode(*part, false) : *part);
  }
  const Bytes& name = form.kind == exchange ? found.exchange : found.key;
  if (name.empty() || std::max(found.exchange.size(), found.key.size()) > name_bytes_max)
    return fail(ErrorCode::invalid_argument, "the address '{:.300}' needs a name of 1 to {} bytes", address,
                name_bytes_max);
  return found;
}

Bytes Destination::address() const {
  if (is_queue()) return "/queue/" + key;
  if (exchange == topic_exchange && !key.empty()) return "/topic/" + key;
  return "/exchanges/" + percent_encode(exchange) + "/" + percent_encode(key);
}

Bytes subscription_queue(BytesView client, BytesView name) {
  const auto escaped = [](BytesView part) {
    Bytes text;
    for (const char c : part) text.append(c == '.' || c == '\\' ? "\\" : "") += c;
    return text;
  };
  return client.empty() ? escaped(name) : escaped(client) + "." + escaped(name);
}

bool Destinations::has_subscriptions(const Bytes& topic) const {
  const auto host = broker_.exchanges.topology().vhost(session_.vhost());
  if (!host) return false;
  const auto first = (*host)->bindings.lower_bound({.source = Bytes(Destination::topic_exchange), .key = topic});
  return first != (*host)->bindings.end() && first->source == Destination::topic_exchange && first->key == topic;
}

Task<Result<Destination>> Destinations::resolve(Destination destination, Permission permission, FieldTable arguments) {
  if (!destination.is_queue() || DirectReplies::is_address(destination.key)) co_return destination;
  const proto::QueueName name = queue_name(session_.vhost(), destination.key);
  const auto existing = co_await broker_.groups.describe(name);
  const bool is_missing = !existing && existing.error().code == ErrorCode::not_found;
  if (is_missing && destination.may_be_topic && has_subscriptions(destination.key))
    co_return Destination{.exchange = Bytes(Destination::topic_exchange), .key = destination.key};
  CO_TRY_STATUS(session_.check(permission, queue_resources, destination.key));
  if (!existing) {
    if (!is_missing || destination.must_exist || destination.key.starts_with("amq.")) co_return fail(existing.error());
    const auto made = co_await session_.declare_queue(
        {.name = destination.key, .durable = true, .arguments = with_priorities(std::move(arguments)).encode()});
    // Another client may have declared it otherwise meanwhile.
    if (!made && !co_await broker_.groups.describe(name)) co_return fail(made.error());
  }
  if (known_.size() >= known_destinations_max) known_.clear();
  known_.insert(destination.key);
  co_return destination;
}

Task<Result<Bytes>> Destinations::make_temporary_queue() {
  CO_TRY(const auto made,
         co_await session_.declare_queue({.exclusive = true, .arguments = with_priorities({}).encode()}));
  co_return made.definition().queue().name();
}

Task<Result<Bytes>> Destinations::subscribe(Subscription wanted) {
  const bool is_named = !wanted.queue.empty();
  CO_TRY_STATUS(session_.check(Permission::read, exchange_resources, wanted.source.exchange));
  CO_TRY_STATUS(co_await session_.find_exchange(wanted.source.exchange));
  if (is_named) {
    const Result<Subscription> before = co_await find_subscription(wanted.queue);
    if (!before && before.error().code != ErrorCode::not_found) co_return fail(before.error());
    if (before && (before->source.address() != wanted.source.address() || before->selector != wanted.selector))
      CO_TRY_STATUS(co_await session_.delete_queue(wanted.queue, true, false));
  }
  FieldTable arguments = with_priorities({});
  arguments.set(source_argument, Field::of_text(wanted.source.address()));
  if (!wanted.selector.empty()) arguments.set(selector_argument, Field::of_text(wanted.selector));
  if (is_named && !wanted.is_durable) arguments.set("x-expires", Field::of_integer(unused_subscription_ms));
  CO_TRY(const auto made, co_await session_.declare_queue({.name = wanted.queue,
                                                           .durable = wanted.is_durable,
                                                           .exclusive = !is_named,
                                                           .auto_delete = !wanted.is_durable,
                                                           .arguments = arguments.encode()}));
  const Bytes& queue = made.definition().queue().name();
  CO_TRY_STATUS(co_await session_.bind(
      Binding{.source = wanted.source.exchange, .key = wanted.source.key, .destination = queue}.to_proto()));
  co_return queue;
}

Task<Result<Subscription>> Destinations::find_subscription(Bytes queue) {
  CO_TRY_STATUS(session_.check(Permission::read, queue_resources, queue));
  CO_TRY(const proto::QueueInfo info, co_await broker_.groups.describe(queue_name(session_.vhost(), queue)));
  CO_TRY(const FieldTable arguments, FieldTable::decode(info.definition().arguments()));
  Result<Destination> source = Destination::parse(arguments.text(source_argument), Destination::Kind::topic);
  if (!source)
    co_return fail(ErrorCode::invalid_argument, "the queue '{}' is no subscription: choose another name", queue);
  co_return Subscription{.source = std::move(*source),
                         .selector = Bytes(arguments.text(selector_argument)),
                         .queue = std::move(queue),
                         .is_durable = info.definition().durable()};
}

}  // namespace asterism::queue
