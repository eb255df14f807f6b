#include "services/queues/broker/session.h"

#include "engine/base/utf8.h"
#include "front/access/resource_pattern.h"
#include "services/queues/store/named_policies.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

constexpr BytesView reserved_prefix = "amq.";
constexpr Duration release_limit = 8s, release_poll = 200ms;

std::string_view singular_of(std::string_view kind) { return kind.substr(0, kind.size() - 1); }

Status check_name(std::string_view kind, BytesView name, BytesView arguments) {
  if (name.size() > name_bytes_max || !is_utf8(name))
    return fail(ErrorCode::invalid_argument, "the name of a {} is UTF-8 of at most {} bytes", kind, name_bytes_max);
  if (arguments.size() > arguments_bytes_max)
    return fail(ErrorCode::too_large, "the arguments of a {} have at most {} KiB", kind, arguments_bytes_max >> 10);
  return {};
}

std::unexpected<Error> has_reserved_prefix(std::string_view kind, BytesView name) {
  return fail(ErrorCode::unauthorized, "{} name '{}' contains reserved prefix 'amq.*'", kind, name);
}

std::unexpected<Error> is_default_exchange() {
  return fail(ErrorCode::unauthorized, "operation not permitted on the default exchange");
}

/// As in RabbitMQ, only a durable queue that outlasts its clients gets the type.
Status add_default_type(const VirtualHost& host, proto::Definition& queue) {
  if (host.default_queue_type.empty() || !queue.durable() || queue.auto_delete() || queue.owner() != 0) return {};
  TRY(FieldTable arguments, FieldTable::decode(queue.arguments()));
  if (arguments.find("x-queue-type") != nullptr) return {};
  arguments.set("x-queue-type", Field::of_text(host.default_queue_type));
  queue.set_arguments(arguments.encode());
  return check_name("queue", queue.queue().name(), queue.arguments());
}

/// The message as the queues behind a delayed exchange get it.
Result<Bytes> delayed_copy(BytesView encoded, const Clock& clock) {
  TRY(Message message, Message::decode(encoded));
  TRY(Properties properties, Properties::decode(message.properties));
  const std::optional<int64_t> delay_ms = take_delay_ms(properties);
  if (!delay_ms) return Bytes(encoded);
  const Bytes rewritten = properties.encode();
  message.properties = rewritten;
  message.due_us = clock.wall_now().us + *delay_ms * 1000;
  message.arrives_when_due = true;
  return message.encode();
}

}  // namespace

bool is_allowed(const std::optional<Principal>& user, Permission permission, std::string_view kind, BytesView vhost,
                BytesView name) {
  if (!user || user->may(permission, named_resource(vhost_resources, vhost))) return true;
  // GRANT ALL on one name gives ALTER, but not CREATE.
  if (permission == Permission::create && is_allowed(user, Permission::alter, kind, vhost, name)) return true;
  return vhost == Topology::default_vhost && user->may(permission, named_resource(kind, name));
}

bool may_see(const std::optional<Principal>& user, std::string_view kind, BytesView vhost, BytesView name) {
  using enum Permission;
  return std::ranges::any_of(std::array{describe, read, write, create, drop},
                             [&](Permission each) { return is_allowed(user, each, kind, vhost, name); });
}

Result<Publication> Publication::of(Message message, Properties properties) {
  if (std::max({message.exchange.size(), message.routing_key.size(), message.group.size(),
                message.deduplication_id.size()}) > name_bytes_max)
    return fail(ErrorCode::too_large, "an exchange's name, a routing key and a group have at most {} bytes",
                name_bytes_max);
  Publication publication{.exchange = Bytes(message.exchange)};
  TRY(publication.routing_keys, properties.routing_keys(message.routing_key));
  TRY(message.ttl_ms, properties.ttl_ms());
  Bytes rewritten;
  const Field* blind = properties.headers ? properties.headers->find("BCC") : nullptr;
  const bool has_blind_copies = blind != nullptr && blind->type == 'A';
  if (has_blind_copies) properties.headers->erase("BCC");
  if (message.properties.empty() || has_blind_copies) message.properties = rewritten = properties.encode();
  if (message.body.size() > inline_body_bytes_max) {
    publication.large_body = std::exchange(message.body, {});
    message.large_body_bytes = publication.large_body.size();
  }
  if (message.properties.size() > properties_bytes_max || message.body_bytes() > body_bytes_max ||
      message.body.size() + message.envelope.size() > inline_body_bytes_max + properties_bytes_max)
    return fail(ErrorCode::too_large, "a message has at most {} MiB, and its properties 127 KiB", body_bytes_max >> 20);
  message.priority = static_cast<uint8_t>(properties.priority.value_or(0));
  publication.message = message.encode();
  publication.headers = std::move(properties.headers);
  return publication;
}

Session::Session(Broker& broker, Options options)
    : broker_(broker),
      options_(std::move(options)),
      connection_(options_.is_operator ? 0 : broker.context.random.between(1, INT64_MAX)),
      sender_(broker, options_.on_progress) {}

Task<Result<Holder*>> Session::holder_to_read(Bytes queue) {
  CO_TRY_STATUS(check(Permission::read, queue_resources, queue));
  CO_TRY(const uint32_t group, co_await broker_.groups.locate(queue_name(vhost(), queue)));
  co_return &holder_in(group);
}

Holder& Session::holder_in(uint32_t group) {
  if (const auto found = holders_.find(group); found != holders_.end()) return found->second.holder();
  const auto on_loss = [this](const Error& why) {
    lost_ = fail(why);
    options_.on_progress();
  };
  return holders_.try_emplace(group, broker_.holders.in(group), on_loss).first->second.holder();
}

/// Null if there are none. They count only beside DESCRIBE on the virtual host, so they can be revoked, and end with
/// their role.
const RolePatterns* Session::role_patterns() const {
  const Result<const VirtualHost*> host = broker_.exchanges.topology().vhost(vhost());
  if (!host || !user() || !user()->may(Permission::describe, named_resource(vhost_resources, vhost()))) return nullptr;
  const auto found = (*host)->role_patterns.find(user()->role());
  return found != (*host)->role_patterns.end() ? &found->second : nullptr;
}

bool Session::has_pattern_for(Permission permission, std::string_view kind, BytesView name) const {
  const RolePatterns* patterns = role_patterns();
  if (patterns == nullptr) return false;
  if (permission == Permission::read) return patterns->read.matches(name);
  if (permission != Permission::write) return patterns->configure.matches(name);
  // For a message to a queue, RabbitMQ looks only at the name that it has for the default exchange.
  return patterns->write.matches(kind == queue_resources || name.empty() ? "amq.default" : name);
}

Status Session::check(Permission permission, std::string_view kind, BytesView name) const {
  if (is_allowed(user(), permission, kind, vhost(), name) || has_pattern_for(permission, kind, name)) return {};
  const std::string_view access = permission == Permission::read    ? "read"
                                  : permission == Permission::write ? "write"
                                                                    : "configure";
  return fail(ErrorCode::unauthorized, "{} access to {} '{}' in vhost '{}' refused for user '{}'", access,
              singular_of(kind), name, vhost(), user()->role());
}

Status Session::check_user_id(const Properties& properties) const {
  if (!user() || !properties.user_id || *properties.user_id == user()->role()) return {};
  return fail(ErrorCode::invalid_argument, "user_id property set to '{}' but authenticated user was '{}'",
              *properties.user_id, user()->role());
}

proto::Command Session::command_about(BytesView queue) const {
  proto::Command command;
  *command.mutable_queue() = queue_name(vhost(), queue);
  command.set_connection(connection_);
  return command;
}

/// The group takes it after all that this client has sent there.
Task<Result<proto::Outcome>> Session::propose(proto::Command command, Holder* holder) {
  sender_.flush();
  return holder != nullptr ? holder->propose(std::move(command)) : broker_.groups.propose(std::move(command));
}

/// Gives a local queue its place on this node, unless a queue has the name.
Task<Status> Session::place(proto::QueueName queue) {
  if (broker_.exchanges.topology().local_queue(queue) != nullptr) co_return Status();
  const auto existing = co_await broker_.groups.describe(queue);
  if (existing) co_return Status();
  if (existing.error().code != ErrorCode::not_found) co_return fail(existing.error());
  proto::TopologyChange change;
  change.mutable_place()->set_name(queue.name());
  change.mutable_place()->set_group(broker_.groups.own_group());
  co_return co_await change_topology(std::move(change));
}

Task<Result<proto::Outcome>> Session::declare_in_its_group(proto::Command declaration, bool takes_default_type) {
  const proto::QueueName& name = declaration.queue();
  proto::Definition& wanted = *declaration.mutable_declare()->mutable_definition();
  while (true) {
    if (type_named_in(wanted.arguments()) == "local") CO_TRY_STATUS(co_await place(name));
    CO_TRY(const uint32_t group, co_await broker_.groups.locate(name));
    const proto::LocalQueue* local = broker_.exchanges.topology().local_queue(name);
    wanted.mutable_queue()->set_id(local != nullptr ? local->id() : 0);
    // locate() has brought the topology up to date.
    CO_TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(vhost()));
    if (takes_default_type && local == nullptr) CO_TRY_STATUS(add_default_type(*host, wanted));
    CO_TRY_STATUS(apply_policies(broker_.exchanges.topology(), wanted));
    declaration.set_policies_digest(broker_.exchanges.topology().policies_digest());
    Holder* holder = wanted.owner() != 0 ? &holder_in(group) : nullptr;
    Result<proto::Outcome> outcome = co_await propose(declaration, holder);
    if (outcome && holder != nullptr)
      exclusive_queues_[name.name()] = {.id = outcome->queue().definition().queue().id(), .holder = holder};
    if (outcome || outcome.error().code != ErrorCode::wrong_epoch) co_return outcome;
    // The place is that of a queue which is deleted.
    CO_TRY_STATUS(co_await broker_.exchanges.unbind_deleted(wanted.queue()));
  }
}

/// A client whose node has died declares its exclusive queue again at once, and most do not try twice.
Task<Result<proto::Outcome>> Session::declare_when_free(proto::Command declaration, bool takes_default_type) {
  const Instant deadline = broker_.context.executor.now() + release_limit;
  while (true) {
    Result<proto::Outcome> outcome = co_await declare_in_its_group(declaration, takes_default_type);
    const bool is_taken = !outcome && outcome.error().code == ErrorCode::already_exists;
    if (!is_taken || broker_.context.executor.now() >= deadline) co_return outcome;
    const auto queue = co_await broker_.groups.describe(declaration.queue());
    if (!queue) continue;  // it is released, or the next declaration tells the error
    const proto::Definition& existing = queue->definition();
    if (existing.owner() == 0 || co_await broker_.holders.is_alive(NodeId{existing.node()}, existing.holder()))
      co_return outcome;
    co_await sleep_for(release_poll);
  }
}

Result<proto::Definition> Session::prepare_queue(QueueDeclaration declaration) const {
  TRY_STATUS(check_name("queue", declaration.name, declaration.arguments));
  const bool restores_chosen_name = options_.is_operator && declaration.name.starts_with("amq.gen-");
  if (declaration.name.starts_with(reserved_prefix) && !restores_chosen_name)
    return has_reserved_prefix("queue", declaration.name);
  Random& random = broker_.context.random;
  if (declaration.name.empty())
    declaration.name = fmt::format("amq.gen-{:016x}{:06x}", random.next(), random.below(1 << 24));
  TRY_STATUS(check(Permission::create, queue_resources, declaration.name));

  proto::Definition wanted;
  *wanted.mutable_queue() = queue_name(vhost(), declaration.name);
  wanted.set_durable(declaration.durable);
  wanted.set_auto_delete(declaration.auto_delete);
  wanted.set_is_resting(declaration.is_resting);
  if (declaration.exclusive) {
    wanted.set_owner(connection_);
    wanted.set_node(broker_.context.self.value);
  }
  TRY(*wanted.mutable_policy(), policy_of(wanted.queue(), declaration.arguments));
  TRY(const FieldTable arguments, FieldTable::decode(declaration.arguments));
  const bool is_restored = declaration.is_resting;
  if (!is_restored) TRY_STATUS(check_dead_letter_strategy(arguments.find("x-dead-letter-strategy")));
  wanted.set_arguments(std::move(declaration.arguments));
  if (wanted.policy().has_dead_letter_exchange()) {
    TRY_STATUS(check(Permission::read, queue_resources, declaration.name));
    const Bytes& exchange = wanted.policy().dead_letter_exchange();
    const bool names_queue = exchange.empty() && wanted.policy().has_dead_letter_routing_key();
    TRY_STATUS(names_queue ? check(Permission::write, queue_resources, wanted.policy().dead_letter_routing_key())
                           : check(Permission::write, exchange_resources, exchange));
  }
  if (const Bytes& target = wanted.policy().redrive_queue(); !target.empty()) {
    TRY_STATUS(check(Permission::read, queue_resources, declaration.name));
    TRY_STATUS(check(Permission::write, queue_resources, target));
  }
  return wanted;
}

Task<Result<proto::QueueInfo>> Session::declare_queue(QueueDeclaration declaration) {
  const bool takes_default_type = declaration.takes_default_type;
  CO_TRY(const proto::Definition wanted, prepare_queue(std::move(declaration)));
  CO_TRY_STATUS(broker_.exchanges.topology().vhost(vhost()));
  proto::Command command = command_about(wanted.queue().name());
  *command.mutable_declare()->mutable_definition() = wanted;
  CO_TRY(proto::Outcome outcome, co_await declare_when_free(std::move(command), takes_default_type));
  const proto::Definition& existing = outcome.queue().definition();
  CO_TRY_STATUS(check_equivalent(wanted, existing));
  co_return std::move(*outcome.mutable_queue());
}

Task<Result<proto::QueueInfo>> Session::touch_queue(Bytes name) {
  const auto may = [&](Permission permission) { return check(permission, queue_resources, name).has_value(); };
  if (!may(Permission::write) && !may(Permission::create) && !may(Permission::describe))
    CO_TRY_STATUS(check(Permission::read, queue_resources, name));
  // There a command crosses the long link. Only a command follows the session's earlier ones, and counts as a use.
  if (broker_.context.member.cluster.stretch().is_on() && sender_.is_idle() && holders_.empty()) {
    const Result<proto::QueueInfo> queue = co_await broker_.groups.describe(queue_name(vhost(), name));
    if (queue && queue->definition().owner() == 0 && !queue->definition().policy().has_expires_ms()) co_return queue;
  }
  proto::Command command = command_about(name);
  command.set_touch(true);
  CO_TRY(proto::Outcome outcome, co_await propose(std::move(command)));
  co_return std::move(*outcome.mutable_queue());
}

AuditedAct Session::audit(std::string_view words, BytesView name) const {
  const std::string host = vhost() == Topology::default_vhost ? "" : " IN VHOST " + vhost();
  return {options_.from ? broker_.context.audit : Audit(), role_name(user()), options_.from.value_or(Address()),
          fmt::format("{} {}{}", words, name, host)};
}

Task<Result<uint64_t>> Session::delete_queue(Bytes name, bool if_unused, bool if_empty) {
  // It would end with the connection anyway, and clients make one for each reply.
  if (exclusive_queues_.contains(name)) co_return co_await remove_queue(std::move(name), if_unused, if_empty);
  AuditedAct act = audit("DELETE QUEUE", name);
  co_return act.end(co_await remove_queue(std::move(name), if_unused, if_empty));
}

Task<Result<uint64_t>> Session::remove_queue(Bytes name, bool if_unused, bool if_empty) {
  CO_TRY_STATUS(check(Permission::drop, queue_resources, name));
  proto::Command command = command_about(name);
  command.mutable_delete_queue()->set_if_unused(if_unused);
  command.mutable_delete_queue()->set_if_empty(if_empty);
  CO_TRY(const proto::Outcome outcome, co_await propose(std::move(command)));
  const auto own = exclusive_queues_.extract(name);
  // An auto-delete queue has gone with its last consumer, and a caretaker would unbind it only after the answer.
  if (outcome.missing() && own)
    CO_TRY_STATUS(co_await broker_.exchanges.unbind_deleted(queue_name(vhost(), name, own.mapped().id)));
  if (!outcome.missing())
    CO_TRY_STATUS(co_await broker_.exchanges.unbind_deleted(outcome.queue().definition().queue()));
  co_return outcome.queue().state().ready();
}

Task<Result<uint64_t>> Session::purge_queue(Bytes name) {
  AuditedAct act = audit("PURGE QUEUE", name);
  if (const Status allowed = check(Permission::read, queue_resources, name); !allowed) CO_TRY_STATUS(act.end(allowed));
  proto::Command command = command_about(name);
  command.set_purge(true);
  CO_TRY(const proto::Outcome outcome, act.end(co_await propose(std::move(command))));
  co_return outcome.queue().state().ready();
}

Task<Status> Session::change_topology(proto::TopologyChange change) {
  if (change.set_arguments().arguments().size() > arguments_bytes_max)
    return finished<Status>(fail(ErrorCode::too_large, "arguments have at most {} KiB", arguments_bytes_max >> 10));
  change.set_vhost(vhost());
  sender_.flush();
  return broker_.exchanges.change(std::move(change));
}

Status Session::check_exchange(const proto::Exchange& exchange) const {
  TRY_STATUS(Exchange::from(exchange));
  if (exchange.name().empty()) return is_default_exchange();
  TRY_STATUS(check_name("exchange", exchange.name(), exchange.arguments()));
  TRY_STATUS(check(Permission::create, exchange_resources, exchange.name()));
  TRY(const FieldTable arguments, FieldTable::decode(exchange.arguments()));
  if (const Field* alternate = arguments.find("alternate-exchange")) {
    if (!alternate->text()) return fail(ErrorCode::invalid_argument, "alternate-exchange must be a string");
    TRY_STATUS(check(Permission::read, exchange_resources, exchange.name()));
    TRY_STATUS(check(Permission::write, exchange_resources, *alternate->text()));
  }
  return {};
}

Task<Status> Session::declare_exchange(proto::Exchange exchange) {
  CO_TRY_STATUS(check_exchange(exchange));
  if (exchange.name().starts_with(reserved_prefix) && !co_await find_exchange(exchange.name()))
    co_return has_reserved_prefix("exchange", exchange.name());
  proto::TopologyChange change;
  *change.mutable_declare() = std::move(exchange);
  co_return co_await change_topology(std::move(change));
}

Task<Status> Session::find_exchange(Bytes name) {
  CO_TRY_STATUS(co_await broker_.exchanges.refresh());
  CO_TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(vhost()));
  if (host->exchange(name) == nullptr) co_return no_such("exchange", name, vhost());
  co_return Status();
}

Task<Status> Session::delete_exchange(Bytes name, bool if_unused) {
  AuditedAct act = audit("DELETE EXCHANGE", name);
  co_return act.end(co_await remove_exchange(std::move(name), if_unused));
}

Task<Status> Session::remove_exchange(Bytes name, bool if_unused) {
  if (name.empty()) co_return is_default_exchange();
  if (name.starts_with(reserved_prefix))
    co_return fail(ErrorCode::unauthorized, "deletion of system exchange '{}' in vhost '{}' not allowed", name,
                   vhost());
  CO_TRY_STATUS(check(Permission::drop, exchange_resources, name));
  proto::TopologyChange change;
  change.mutable_delete_exchange()->set_name(std::move(name));
  change.mutable_delete_exchange()->set_if_unused(if_unused);
  co_return co_await change_topology(std::move(change));
}

Status Session::prepare_binding(proto::Binding& binding) const {
  if (binding.source().empty() || (binding.to_exchange() && binding.destination().empty()))
    return is_default_exchange();
  TRY_STATUS(check_name("binding", "", binding.arguments()));
  if (binding.key().size() > name_bytes_max) return fail(ErrorCode::too_large, "a binding key has at most 255 bytes");
  TRY_STATUS(check(Permission::read, exchange_resources, binding.source()));
  if (const RolePatterns* patterns = role_patterns();
      patterns == nullptr || !patterns->write.matches(binding.destination()))
    TRY_STATUS(
        check(Permission::write, binding.to_exchange() ? exchange_resources : queue_resources, binding.destination()));
  TRY(FieldTable arguments, FieldTable::decode(binding.arguments()));
  TRY_STATUS(check_header_arguments(arguments));
  arguments.sort();
  binding.set_arguments(arguments.encode());
  return {};
}

Task<Result<uint64_t>> Session::id_of(Bytes queue) {
  CO_TRY(const proto::QueueInfo found, co_await broker_.groups.describe(queue_name(vhost(), queue)));
  const proto::Definition& definition = found.definition();
  if (connection_ != 0 && definition.owner() != 0 && definition.owner() != connection_)
    co_return is_locked(definition.queue());
  co_return definition.queue().id();
}

Task<Status> Session::bind(proto::Binding binding) {
  CO_TRY_STATUS(prepare_binding(binding));
  if (!binding.to_exchange()) {
    CO_TRY(const uint64_t id, co_await id_of(binding.destination()));
    binding.set_queue_id(id);
  }
  proto::TopologyChange change;
  *change.mutable_bind() = binding;
  CO_TRY_STATUS(co_await change_topology(std::move(change)));
  if (binding.to_exchange()) co_return Status();
  // The queue may have been deleted, and unbound, before the binding came.
  const Result<uint64_t> id = co_await id_of(binding.destination());
  if (id == binding.queue_id()) co_return Status();
  if (!id && id.error().code == ErrorCode::timeout) co_return fail(id.error());
  co_return co_await broker_.exchanges.unbind_deleted(queue_name(vhost(), binding.destination(), binding.queue_id()));
}

Task<Status> Session::unbind(proto::Binding binding) {
  CO_TRY_STATUS(prepare_binding(binding));
  if (!binding.to_exchange())
    if (const auto id = co_await id_of(binding.destination()); !id && id.error().code != ErrorCode::not_found)
      co_return fail(id.error());
  proto::TopologyChange change;
  *change.mutable_unbind() = std::move(binding);
  co_return co_await change_topology(std::move(change));
}

Task<Status> Session::check_publish(const Publication& publication) {
  const Bytes& name = publication.exchange;
  if (!publication.large_body.empty() && std::ranges::any_of(publication.routing_keys, DirectReplies::is_address))
    co_return fail(ErrorCode::too_large, "a direct reply has at most {} MiB", inline_body_bytes_max >> 20);
  if (name.empty()) {
    for (const Bytes& key : publication.routing_keys)
      if (!DirectReplies::is_address(key)) CO_TRY_STATUS(check(Permission::write, queue_resources, key));
  } else {
    CO_TRY_STATUS(check(Permission::write, exchange_resources, name));
    if (!std::exchange(has_fresh_topology_, true)) CO_TRY_STATUS(co_await broker_.exchanges.refresh());
  }
  CO_TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(vhost()));
  const Exchange* exchange = host->exchange(name);
  if (exchange == nullptr) co_return no_such("exchange", name, vhost());
  if (exchange->definition.internal())
    co_return fail(ErrorCode::unauthorized, "cannot publish to internal exchange '{}' in vhost '{}'", name, vhost());
  co_return Status();
}

Result<Routing> Session::routing_of(const Publication& publication) const {
  TRY(const VirtualHost* host, broker_.exchanges.topology().vhost(vhost()));
  Routing routing;
  routing.targets = route(*host, publication.exchange, publication.routing_keys,
                          publication.headers ? &*publication.headers : nullptr, publication.message, &routing.delayed);
  if (!routing.delayed.empty()) {
    TRY(routing.delayed_message, delayed_copy(publication.message, broker_.context.clock));
  }
  return routing;
}

Task<Status> Session::publish(const Publication& publication, std::shared_ptr<Receipt> receipt) {
  ++receipt->open;
  CO_TRY_STATUS(co_await check_publish(publication));
  CO_TRY(const Routing routing, routing_of(publication));
  ++broker_.published;
  if (routing.targets.empty()) broker_.discards.note(Discard::unroutable, vhost(), publication.exchange);
  for (const auto& [name, id] : routing.targets) {
    if (id == 0 && DirectReplies::is_address(name)) {
      broker_.direct_replies.send(name, publication.message);
      receipt->is_routed = true;
      continue;
    }
    if (sender_.is_full()) CO_TRY_STATUS(co_await sender_.make_room());
    const Bytes& message = routing.message_for(name, publication);
    if (publication.large_body.empty())
      sender_.enqueue(queue_name(vhost(), name, id), message, receipt);
    else
      CO_TRY_STATUS(
          co_await sender_.enqueue_large(queue_name(vhost(), name, id), message, publication.large_body, receipt));
  }
  --receipt->open;
  co_return Status();
}

Task<Status> Session::consume(Holder& holder, Bytes queue, proto::Consumer consumer) {
  proto::Command command = command_about(queue);
  *command.mutable_consume() = std::move(consumer);
  CO_TRY_STATUS(co_await propose(std::move(command), &holder));
  co_return Status();
}

Task<Result<Session::Got>> Session::get(Bytes queue, uint32_t most) {
  CO_TRY(Holder * holder, co_await holder_to_read(queue));
  proto::Command command = command_about(queue);
  command.set_get(most);
  CO_TRY(const proto::Outcome outcome, co_await propose(std::move(command), holder));
  Got got{.holder = holder, .ready = outcome.ready()};
  while (got.deliveries.size() < outcome.count()) {
    std::vector<uint64_t> wanted;
    for (size_t i = got.deliveries.size(); i < outcome.count(); ++i) wanted.push_back(outcome.first() + i);
    CO_TRY(proto::Answer answer, co_await holder->read(std::move(wanted)));
    if (answer.deliveries().empty()) co_return fail(ErrorCode::internal, "a delivery is gone");
    std::ranges::move(*answer.mutable_deliveries(), std::back_inserter(got.deliveries));
  }
  broker_.delivered += got.deliveries.size();
  co_return got;
}

Task<void> Session::close() {
  for (const auto& [name, own] : exclusive_queues_) {
    proto::Command command = command_about(name);
    command.mutable_queue()->set_id(own.id);
    command.mutable_delete_queue();
    sender_.send(*own.holder, std::move(command));
  }
  co_await sender_.finish();
  // The caretakers would do it a moment later.
  for (const auto& [name, own] : std::exchange(exclusive_queues_, {}))
    if (const auto queue = queue_name(vhost(), name, own.id); failure() && broker_.exchanges.topology().binds(queue))
      (void)co_await broker_.exchanges.unbind_deleted(queue);
}

}  // namespace asterism::queues
