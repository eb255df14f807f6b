#include "services/queues/broker/destinations.h"

#include "engine/base/hash.h"
#include "engine/base/utf8.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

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

/// The queues of a common name's further sources begin with this.
Bytes further_queues_prefix(BytesView name) {
  constexpr size_t kept_bytes_max = 200;
  return Bytes(cut_utf8(name, kept_bytes_max)) + '~';
}

/// Stored subscriptions are found by this name, so it never changes.
Bytes further_queue(BytesView name, const Destination& source) {
  return fmt::format("{}{:016x}", further_queues_prefix(name), xxh3(source.address(), xxh3(name)));
}

Result<Subscription> subscription_of(const proto::Definition& definition) {
  TRY(const FieldTable arguments, FieldTable::decode(definition.arguments()));
  const Result<Destination> source = Destination::parse(arguments.text(source_argument), Destination::Kind::topic);
  return Subscription{.source = source.value_or(Destination()),
                      .selector = Bytes(arguments.text(selector_argument)),
                      .queue = definition.queue().name(),
                      .is_durable = definition.durable()};
}

QueueDeclaration declaration_for(const Subscription& wanted) {
  const bool is_named = !wanted.queue.empty();
  const bool auto_delete = wanted.auto_delete.value_or(!wanted.is_durable);
  FieldTable arguments = with_priorities(wanted.arguments);
  arguments.set(source_argument, Field::of_text(wanted.source.address()));
  if (!wanted.selector.empty()) arguments.set(selector_argument, Field::of_text(wanted.selector));
  if (is_named && auto_delete && arguments.find("x-expires") == nullptr)
    arguments.set("x-expires", Field::of_integer(unused_subscription_ms));
  return {.name = wanted.queue,
          .durable = wanted.is_durable,
          .exclusive = !is_named,
          .auto_delete = auto_delete,
          .arguments = arguments.encode()};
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

Task<Result<Destination>> Destinations::resolve_plain(Destination destination, Permission permission,
                                                      FieldTable arguments) {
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

Task<Result<Bytes>> Destinations::make_temporary_queue(Bytes name) {
  CO_TRY(const auto made, co_await session_.declare_queue(
                              {.name = std::move(name), .exclusive = true, .arguments = with_priorities({}).encode()}));
  co_return made.definition().queue().name();
}

Task<Result<Bytes>> Destinations::subscribe(Subscription wanted) {
  using enum Subscription::Naming;
  CO_TRY_STATUS(session_.check(Permission::read, exchange_resources, wanted.source.exchange));
  CO_TRY_STATUS(co_await session_.find_exchange(wanted.source.exchange));
  const Bytes name = wanted.queue;
  if (!name.empty() && wanted.naming == owned) CO_TRY_STATUS(co_await delete_if_changed(wanted));
  if (wanted.naming == common) {
    CO_TRY(wanted.queue, co_await common_queue(name, wanted.source));
  }
  CO_TRY(Subscription present, co_await find_or_create(wanted));
  if (wanted.naming == common && !present.source.is_same(wanted.source)) {
    // Another client has taken the name meanwhile.
    wanted.queue = further_queue(name, wanted.source);
    CO_TRY(present, co_await find_or_create(wanted));
  }
  if (present.selector != wanted.selector)
    co_return fail(ErrorCode::invalid_argument,
                   "the subscription '{}' has another selector: unsubscribe first, or choose another name",
                   present.queue);
  for (const Bytes& key : binding_keys(wanted.source))
    CO_TRY_STATUS(co_await session_.bind(
        Binding{.source = wanted.source.exchange, .key = key, .destination = present.queue}.to_proto()));
  co_return present.queue;
}

Task<Status> Destinations::delete_if_changed(Subscription wanted) {
  const Result<Subscription> before = co_await find_subscription(wanted.queue);
  if (!before && before.error().code != ErrorCode::not_found) co_return fail(before.error());
  if (before && (!before->source.is_same(wanted.source) || before->selector != wanted.selector))
    CO_TRY_STATUS(co_await session_.delete_queue(wanted.queue, true, false));
  co_return Status();
}

/// An existing queue is not declared again: other arguments would lock its client out of the backlog.
Task<Result<Subscription>> Destinations::find_or_create(Subscription wanted) {
  if (!wanted.queue.empty()) {
    CO_TRY_STATUS(session_.check(Permission::read, queue_resources, wanted.queue));
    CO_TRY(const std::optional<Subscription> existing, co_await look_up(wanted.queue));
    if (existing) co_return *existing;
  }
  const Result<proto::QueueInfo> made = co_await session_.declare_queue(declaration_for(wanted));
  if (made) co_return subscription_of(made->definition());
  if (wanted.queue.empty() || made.error().code != ErrorCode::invalid_argument) co_return fail(made.error());
  // Another client may have declared it otherwise meanwhile.
  CO_TRY(const std::optional<Subscription> other, co_await look_up(wanted.queue));
  if (other) co_return *other;
  co_return fail(made.error());
}

Task<Result<std::optional<Subscription>>> Destinations::look_up(Bytes queue) {
  const Result<proto::QueueInfo> info = co_await broker_.groups.describe(queue_name(session_.vhost(), queue));
  if (!info && info.error().code == ErrorCode::not_found) co_return std::nullopt;
  if (!info) co_return fail(info.error());
  CO_TRY(Subscription found, subscription_of(info->definition()));
  co_return found;
}

Task<Result<Subscription>> Destinations::find_subscription(Bytes queue) {
  CO_TRY_STATUS(session_.check(Permission::read, queue_resources, queue));
  CO_TRY(const proto::QueueInfo info, co_await broker_.groups.describe(queue_name(session_.vhost(), queue)));
  CO_TRY(Subscription found, subscription_of(info.definition()));
  if (found.source.is_queue())
    co_return fail(ErrorCode::invalid_argument, "the queue '{}' is no subscription: choose another name", queue);
  co_return found;
}

Task<Result<Bytes>> Destinations::common_queue(Bytes name, std::optional<Destination> source) {
  if (!source) {
    CO_TRY_STATUS(co_await broker_.exchanges.refresh());
    CO_TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(session_.vhost()));
    const Bytes prefix = further_queues_prefix(name);
    if (std::ranges::any_of(host->bindings, [&](const Binding& each) { return each.destination.starts_with(prefix); }))
      co_return fail(ErrorCode::invalid_argument, "several subscriptions are called '{}': name the destination", name);
    co_return name;
  }
  // A source keeps its further queue after the first one is deleted.
  const Bytes further = further_queue(name, *source);
  CO_TRY(const std::optional<Subscription> own, co_await look_up(further));
  if (own) co_return further;
  CO_TRY(const std::optional<Subscription> first, co_await look_up(name));
  co_return first && !first->source.is_same(*source) ? further : name;
}

}  // namespace asterism::queues
