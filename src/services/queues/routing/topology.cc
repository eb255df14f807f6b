#include "services/queues/routing/topology.h"

#include <tuple>

#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/base/parse_proto.h"
#include "services/queues/limits.h"

namespace asterism::queues {

namespace {

constexpr std::pair<const char*, const char*> standard_exchanges[] = {
    {"", "direct"},         {"amq.direct", "direct"},   {"amq.fanout", "fanout"},
    {"amq.topic", "topic"}, {"amq.headers", "headers"}, {"amq.match", "headers"}};

size_t weight_of(const proto::Exchange& exchange) {
  return definition_weight + exchange.name().size() + exchange.arguments().size();
}

size_t weight_of(const Binding& binding) {
  return definition_weight + binding.source.size() + binding.key.size() + binding.destination.size() +
         binding.arguments.size();
}

size_t weight_of(const proto::LocalQueue& queue) { return definition_weight + queue.name().size(); }

size_t weight_of(const proto::NamedPolicy& policy) { return pattern_weight + policy.definition().size(); }

size_t weight_of(const proto::RolePatterns& patterns) {
  size_t weight = 0;
  for (const Bytes* each : {&patterns.configure(), &patterns.write(), &patterns.read()})
    weight += each->empty() ? 0 : pattern_weight;
  return weight;
}

uint64_t policy_hash(BytesView vhost, const proto::NamedPolicy& policy) {
  return xxh3(policy.SerializeAsString(), xxh3(vhost));
}

std::optional<Bytes> alternate_of(const proto::Exchange& exchange) {
  const FieldTable arguments = FieldTable::decode(exchange.arguments()).value_or(FieldTable());
  if (arguments.find("alternate-exchange") == nullptr) return std::nullopt;
  return Bytes(arguments.text("alternate-exchange"));
}

bool has_bindings_from(const VirtualHost& host, BytesView source) {
  const auto first = host.bindings.lower_bound({.source = Bytes(source)});
  return first != host.bindings.end() && first->source == source;
}

std::vector<const Binding*> bindings_of_deleted(const VirtualHost& host, const proto::QueueName& queue) {
  std::vector<const Binding*> found = host.bindings_to(queue.name(), false);
  std::erase_if(found, [&](const Binding* binding) {
    return binding->queue_id > queue.id() || is_local_id(binding->queue_id) != is_local_id(queue.id());
  });
  return found;
}

}  // namespace

std::unexpected<Error> no_such(std::string_view kind, BytesView name, BytesView vhost) {
  return fail(ErrorCode::not_found, "no {} '{}' in vhost '{}'", kind, name, vhost);
}

std::unexpected<Error> is_locked(const proto::QueueName& queue) {
  return fail(ErrorCode::already_exists, "cannot obtain exclusive access to locked queue '{}' in vhost '{}'",
              queue.name(), queue.vhost());
}

std::unexpected<Error> inequivalent(std::string_view argument, std::string_view kind, BytesView name, BytesView vhost,
                                    std::string_view received, std::string_view current) {
  return fail(ErrorCode::invalid_argument,
              "inequivalent arg '{}' for {} '{}' in vhost '{}': received '{}' but current is '{}'", argument, kind,
              name, vhost, received, current);
}

Binding Binding::from(const proto::Binding& stored) {
  return {.source = stored.source(),
          .key = stored.key(),
          .to_exchange = stored.to_exchange(),
          .destination = stored.destination(),
          .arguments = stored.arguments(),
          .queue_id = stored.queue_id(),
          .decoded_arguments = FieldTable::decode(stored.arguments()).value_or(FieldTable())};
}

proto::Binding Binding::to_proto() const {
  proto::Binding stored;
  stored.set_source(source);
  stored.set_key(key);
  stored.set_to_exchange(to_exchange);
  stored.set_destination(destination);
  stored.set_arguments(arguments);
  stored.set_queue_id(queue_id);
  return stored;
}

bool Binding::operator<(const Binding& other) const {
  return std::tie(source, key, to_exchange, destination, arguments) <
         std::tie(other.source, other.key, other.to_exchange, other.destination, other.arguments);
}

uint32_t Binding::hash_weight() const {
  const auto weight = parse_as<uint32_t>(key);
  return weight && *weight <= hash_weight_max ? *weight : 0;
}

static std::optional<Exchange::Type> exchange_type_named(BytesView name) {
  using Type = Exchange::Type;
  if (name == "direct") return Type::direct;
  if (name == "fanout") return Type::fanout;
  if (name == "topic") return Type::topic;
  if (name == "headers") return Type::headers;
  if (name == Exchange::consistent_hash_type) return Type::consistent_hash;
  return std::nullopt;
}

Result<Exchange> Exchange::from(const proto::Exchange& definition) {
  const FieldTable arguments = FieldTable::decode(definition.arguments()).value_or(FieldTable());
  Exchange exchange{
      .definition = definition, .is_delayed = definition.type() == delayed_type, .alternate = alternate_of(definition)};
  const auto type = exchange_type_named(exchange.is_delayed ? arguments.text("x-delayed-type") : definition.type());
  if (!type && exchange.is_delayed)
    return fail(ErrorCode::invalid_argument, "Invalid argument, 'x-delayed-type' must be an existing exchange type");
  if (!type) return fail(ErrorCode::invalid_argument, "unknown exchange type '{:.255}'", definition.type());
  exchange.type = *type;
  if (type != Type::consistent_hash) return exchange;
  exchange.hash_header = arguments.text("hash-header");
  exchange.hash_property = arguments.text("hash-property");
  if (!exchange.hash_header.empty() && !exchange.hash_property.empty())
    return fail(ErrorCode::invalid_argument, "hash-header and hash-property are mutually exclusive");
  constexpr BytesView properties[] = {"", "message_id", "correlation_id", "timestamp"};
  if (std::ranges::count(properties, exchange.hash_property) == 0)
    return fail(ErrorCode::invalid_argument, "hash-property must be message_id, correlation_id or timestamp");
  return exchange;
}

bool VirtualHost::ByDestination::operator()(const Binding* a, const Binding* b) const {
  const auto order = std::tie(a->to_exchange, a->destination) <=> std::tie(b->to_exchange, b->destination);
  return order != 0 ? order < 0 : *a < *b;
}

const Exchange* VirtualHost::exchange(BytesView name) const {
  const auto found = exchanges.find(name);
  return found != exchanges.end() ? &found->second : nullptr;
}

std::vector<const Binding*> VirtualHost::bindings_from(BytesView source) const {
  std::vector<const Binding*> found;
  for (auto at = bindings.lower_bound({.source = Bytes(source)}); at != bindings.end() && at->source == source; ++at)
    found.push_back(&*at);
  return found;
}

std::vector<const Binding*> VirtualHost::bindings_to(BytesView destination, bool is_exchange) const {
  const Binding first{.to_exchange = is_exchange, .destination = Bytes(destination)};
  std::vector<const Binding*> found;
  for (auto at = by_destination.lower_bound(&first); at != by_destination.end(); ++at) {
    if ((*at)->to_exchange != is_exchange || (*at)->destination != destination) break;
    found.push_back(*at);
  }
  return found;
}

const NamedPolicy* VirtualHost::policy_for(NamedPolicy::Subject subject, BytesView name, bool is_fallback) const {
  const NamedPolicy* best = nullptr;
  for (const auto& [each, policy] : policies) {
    if (best != nullptr && policy.stored.priority() <= best->stored.priority()) continue;
    if (policy.stored.is_fallback() == is_fallback && policy.is_for(subject, name)) best = &policy;
  }
  return best;
}

std::optional<BytesView> VirtualHost::alternate_for(const Exchange& exchange) const {
  if (exchange.alternate) return *exchange.alternate;
  const NamedPolicy* policy = policy_for(NamedPolicy::Subject::exchange, exchange.definition.name());
  const Field* alternate = policy != nullptr ? policy->definition.find("alternate-exchange") : nullptr;
  return alternate != nullptr ? alternate->text() : std::nullopt;
}

Result<const VirtualHost*> Topology::vhost(BytesView name) const {
  const auto found = vhosts_.find(name);
  if (found == vhosts_.end()) return fail(ErrorCode::not_found, "vhost {} not found", name);
  return &found->second;
}

const proto::LocalQueue* Topology::local_queue(const proto::QueueName& queue) const {
  const auto host = vhosts_.find(queue.vhost());
  if (host == vhosts_.end()) return nullptr;
  const auto found = host->second.local_queues.find(queue.name());
  return found != host->second.local_queues.end() ? &found->second : nullptr;
}

bool Topology::binds(const proto::QueueName& queue) const {
  if (const proto::LocalQueue* local = local_queue(queue); local != nullptr && local->id() == queue.id()) return true;
  const auto host = vhosts_.find(queue.vhost());
  return host != vhosts_.end() && !bindings_of_deleted(host->second, queue).empty();
}

Status Topology::check_room(size_t weight) const {
  if (bytes_ + weight <= topology_bytes_max) return {};
  return fail(ErrorCode::too_large, "the exchanges and bindings of the cluster have reached {} MiB: delete some",
              topology_bytes_max >> 20);
}

Result<bool> Topology::needs_exchange(BytesView vhost_name, const VirtualHost& host,
                                      const proto::Exchange& wanted) const {
  const Exchange* existing = host.exchange(wanted.name());
  if (existing == nullptr) {
    TRY_STATUS(check_room(weight_of(wanted)));
    return true;
  }
  const auto compare = [&](std::string_view argument, const auto& received, const auto& current) -> Status {
    if (received == current) return {};
    return inequivalent(argument, "exchange", wanted.name(), vhost_name, fmt::to_string(received),
                        fmt::to_string(current));
  };
  const proto::Exchange& current = existing->definition;
  TRY_STATUS(compare("type", wanted.type(), current.type()));
  TRY_STATUS(compare("durable", wanted.durable(), current.durable()));
  TRY_STATUS(compare("auto_delete", wanted.auto_delete(), current.auto_delete()));
  TRY_STATUS(compare("internal", wanted.internal(), current.internal()));
  TRY_STATUS(
      compare("alternate-exchange", alternate_of(wanted).value_or("none"), existing->alternate.value_or("none")));
  return false;
}

Result<bool> Topology::needs_binding(BytesView vhost_name, const VirtualHost& host,
                                     const proto::Binding& wanted) const {
  if (host.exchange(wanted.source()) == nullptr) return no_such("exchange", wanted.source(), vhost_name);
  if (wanted.to_exchange() && host.exchange(wanted.destination()) == nullptr)
    return no_such("exchange", wanted.destination(), vhost_name);
  const Binding binding = Binding::from(wanted);
  if (host.exchange(wanted.source())->type == Exchange::Type::consistent_hash && binding.hash_weight() == 0)
    return fail(ErrorCode::invalid_argument, "The binding key must be an integer from 1 to {}", hash_weight_max);
  if (const auto found = host.bindings.find(binding); found != host.bindings.end())
    return found->queue_id < binding.queue_id;
  TRY_STATUS(check_room(weight_of(binding)));
  return true;
}

Result<bool> Topology::needs_arguments(const VirtualHost& host,
                                       const proto::TopologyChange::SetArguments& change) const {
  const Bytes& before = change.has_binding() ? change.binding().arguments() : change.exchange().arguments();
  const Exchange* exchange = host.exchange(change.exchange().name());
  const auto binding = host.bindings.find(Binding::from(change.binding()));
  const bool is_as_named = change.has_binding()
                               ? binding != host.bindings.end() && binding->queue_id == change.binding().queue_id()
                               : exchange != nullptr && exchange->definition.arguments() == before;
  if (!is_as_named) return fail(ErrorCode::wrong_epoch, "the arguments were changed meanwhile");
  if (change.arguments().size() > before.size()) TRY_STATUS(check_room(change.arguments().size() - before.size()));
  return change.arguments() != before;
}

Result<bool> Topology::needs_policy(const VirtualHost& host, const proto::NamedPolicy& wanted) const {
  const auto existing = host.policies.find(wanted.name());
  const bool is_new = existing == host.policies.end();
  if (is_new && host.policies.size() >= vhost_policies_max)
    return fail(ErrorCode::too_large, "the virtual host has {} policies: delete one", vhost_policies_max);
  const size_t weight_before = is_new ? 0 : weight_of(existing->second.stored);
  if (weight_of(wanted) > weight_before) TRY_STATUS(check_room(weight_of(wanted) - weight_before));
  return is_new || existing->second.stored.SerializeAsString() != wanted.SerializeAsString();
}

Result<bool> Topology::needs_patterns(const VirtualHost& host, const proto::RolePatterns& wanted) const {
  const auto existing = host.role_patterns.find(wanted.role());
  const size_t weight_before = existing != host.role_patterns.end() ? weight_of(existing->second.stored) : 0;
  if (weight_of(wanted) > weight_before) TRY_STATUS(check_room(weight_of(wanted) - weight_before));
  if (existing == host.role_patterns.end()) return weight_of(wanted) > 0;
  return existing->second.stored.SerializeAsString() != wanted.SerializeAsString();
}

Result<bool> Topology::needs(const proto::TopologyChange& change) const {
  using Change = proto::TopologyChange;
  const bool has_vhost = vhosts_.contains(change.vhost());
  if (change.has_add_vhost() && !has_vhost && vhosts_.size() >= vhosts_max)
    return fail(ErrorCode::too_large, "the cluster has {} virtual hosts: delete one", vhosts_max);
  if (change.has_add_vhost()) return !has_vhost;
  if (change.has_unbind_queue()) return binds(change.unbind_queue());
  TRY(const VirtualHost* host, vhost(change.vhost()));
  switch (change.kind_case()) {
    case Change::kDeleteVhost:
      if (!host->is_protected) return true;
      return fail(ErrorCode::invalid_argument,
                  "Refusing to delete virtual host '{}' because it is protected from deletion", change.vhost());
    case Change::kSetProtected:
      return host->is_protected != change.set_protected();
    case Change::kDeclare:
      return needs_exchange(change.vhost(), *host, change.declare());
    case Change::kDeleteExchange: {
      const Bytes& name = change.delete_exchange().name();
      if (change.delete_exchange().if_unused() && has_bindings_from(*host, name))
        return fail(ErrorCode::invalid_argument, "exchange '{}' in vhost '{}' in use", name, change.vhost());
      return host->exchange(name) != nullptr;
    }
    case Change::kBind:
      return needs_binding(change.vhost(), *host, change.bind());
    case Change::kUnbind:
      return host->bindings.contains(Binding::from(change.unbind()));
    case Change::kSetArguments:
      return needs_arguments(*host, change.set_arguments());
    case Change::kPlace:
      TRY_STATUS(check_room(weight_of(change.place())));
      return !host->local_queues.contains(change.place().name());
    case Change::kSetPolicy:
      return needs_policy(*host, change.set_policy());
    case Change::kSetPatterns:
      return needs_patterns(*host, change.set_patterns());
    case Change::kSetDefaultQueueType:
      return host->default_queue_type != change.set_default_queue_type();
    case Change::kDeletePolicy:
      return host->policies.contains(change.delete_policy());
    default:
      return fail(ErrorCode::unsupported, "an unknown change of exchanges");
  }
}

Result<Bytes> Topology::apply(uint64_t index, BytesView command) {
  TRY(const auto change, parsed<proto::TopologyChange>(command));
  TRY(const bool is_needed, needs(change));
  if (!is_needed) return Bytes();
  was_changed_ = true;
  VirtualHost& host = change.has_add_vhost() ? add_vhost(change.vhost()) : vhosts_.at(change.vhost());
  if (change.has_declare()) add_exchange(host, change.declare());
  if (change.has_delete_exchange()) remove_exchange(host, change.delete_exchange().name());
  if (change.has_bind()) add_binding(host, Binding::from(change.bind()));
  if (change.has_unbind()) remove_bindings(host, {&*host.bindings.find(Binding::from(change.unbind()))});
  if (change.has_unbind_queue()) forget_queue(host, change.unbind_queue());
  if (change.has_set_arguments()) set_arguments(host, change.set_arguments());
  if (change.has_place()) add_local_queue(host, change.place(), first_local_id + index);
  if (change.has_set_policy()) set_policy(change.vhost(), change.set_policy());
  if (change.has_delete_policy()) remove_policy(change.vhost(), change.delete_policy());
  if (change.has_set_patterns()) set_patterns(host, change.set_patterns());
  if (change.has_set_default_queue_type()) host.default_queue_type = change.set_default_queue_type();
  if (change.has_set_protected()) host.is_protected = change.set_protected();
  if (change.has_delete_vhost()) remove_vhost(change.vhost());
  return Bytes();
}

VirtualHost& Topology::add_vhost(const Bytes& name) {
  VirtualHost& host = vhosts_[name];
  for (const auto& [exchange, type] : standard_exchanges) {
    proto::Exchange definition;
    definition.set_name(exchange);
    definition.set_type(type);
    definition.set_durable(true);
    add_exchange(host, definition);
  }
  return host;
}

void Topology::add_exchange(VirtualHost& host, const proto::Exchange& definition) {
  Exchange exchange = Exchange::from(definition).value_or(Exchange{.definition = definition});
  if (host.exchanges.try_emplace(definition.name(), std::move(exchange)).second) bytes_ += weight_of(definition);
}

void Topology::add_binding(VirtualHost& host, Binding binding) {
  const uint64_t queue_id = binding.queue_id;
  const auto [place, is_new] = host.bindings.insert(std::move(binding));
  place->queue_id = queue_id;
  if (!is_new) return;
  host.by_destination.insert(&*place);
  bytes_ += weight_of(*place);
}

void Topology::add_local_queue(VirtualHost& host, proto::LocalQueue queue, uint64_t id) {
  queue.set_id(id);
  bytes_ += weight_of(queue);
  host.local_queues[queue.name()].Swap(&queue);
}

void Topology::set_arguments(VirtualHost& host, const proto::TopologyChange::SetArguments& change) {
  if (change.has_binding()) {
    proto::Binding changed = change.binding();
    remove_binding(host, *host.bindings.find(Binding::from(changed)));
    changed.set_arguments(change.arguments());
    return add_binding(host, Binding::from(changed));
  }
  proto::Exchange changed = host.exchanges.extract(change.exchange().name()).mapped().definition;
  bytes_ -= weight_of(changed);
  changed.set_arguments(change.arguments());
  add_exchange(host, changed);
}

void Topology::set_policy(const Bytes& vhost_name, const proto::NamedPolicy& policy) {
  remove_policy(vhost_name, policy.name());
  vhosts_.at(vhost_name).policies.emplace(policy.name(), NamedPolicy::from(policy));
  bytes_ += weight_of(policy);
  policies_digest_ ^= policy_hash(vhost_name, policy);
}

void Topology::remove_policy(const Bytes& vhost_name, const Bytes& name) {
  const auto removed = vhosts_.at(vhost_name).policies.extract(name);
  if (!removed) return;
  bytes_ -= weight_of(removed.mapped().stored);
  policies_digest_ ^= policy_hash(vhost_name, removed.mapped().stored);
}

void Topology::set_patterns(VirtualHost& host, const proto::RolePatterns& patterns) {
  if (const auto removed = host.role_patterns.extract(patterns.role())) bytes_ -= weight_of(removed.mapped().stored);
  if (weight_of(patterns) == 0) return;
  const auto compiled = [](const Bytes& text) {
    return text.empty() ? Pattern() : Pattern::compile(text).value_or(Pattern());
  };
  host.role_patterns[patterns.role()] = {.stored = patterns,
                                         .configure = compiled(patterns.configure()),
                                         .write = compiled(patterns.write()),
                                         .read = compiled(patterns.read())};
  bytes_ += weight_of(patterns);
}

void Topology::forget_queue(VirtualHost& host, const proto::QueueName& queue) {
  remove_bindings(host, bindings_of_deleted(host, queue));
  const auto local = host.local_queues.find(queue.name());
  if (local == host.local_queues.end() || local->second.id() != queue.id()) return;
  bytes_ -= weight_of(local->second);
  host.local_queues.erase(local);
}

void Topology::remove_binding(VirtualHost& host, const Binding& binding) {
  bytes_ -= weight_of(binding);
  host.by_destination.erase(&binding);
  host.bindings.erase(host.bindings.find(binding));
}

/// An auto-delete exchange goes with its last binding, which may be the last of another one.
void Topology::remove_bindings(VirtualHost& host, const std::vector<const Binding*>& bindings) {
  std::vector<Bytes> sources;
  const auto remove_all = [&](const std::vector<const Binding*>& all) {
    for (const Binding* binding : all) {
      sources.push_back(binding->source);
      remove_binding(host, *binding);
    }
  };
  remove_all(bindings);
  while (!sources.empty()) {
    const Bytes name = std::move(sources.back());
    sources.pop_back();
    const Exchange* source = host.exchange(name);
    if (source == nullptr || !source->definition.auto_delete() || has_bindings_from(host, name)) continue;
    bytes_ -= weight_of(source->definition);
    host.exchanges.erase(name);
    remove_all(host.bindings_to(name, true));
  }
}

void Topology::remove_exchange(VirtualHost& host, const Bytes& name) {
  for (const Binding* binding : host.bindings_from(name)) remove_binding(host, *binding);
  bytes_ -= weight_of(host.exchanges.at(name).definition);
  host.exchanges.erase(name);
  remove_bindings(host, host.bindings_to(name, true));
}

void Topology::remove_vhost(const Bytes& name) {
  const VirtualHost& host = vhosts_.at(name);
  for (const auto& [each, exchange] : host.exchanges) bytes_ -= weight_of(exchange.definition);
  for (const Binding& binding : host.bindings) bytes_ -= weight_of(binding);
  for (const auto& [each, queue] : host.local_queues) bytes_ -= weight_of(queue);
  for (const auto& [each, patterns] : host.role_patterns) bytes_ -= weight_of(patterns.stored);
  while (!host.policies.empty()) remove_policy(name, host.policies.begin()->first);
  vhosts_.erase(name);
}

/// Empty until the first change. Then it begins with a version.
Bytes Topology::snapshot() const {
  if (!was_changed_) return {};
  proto::TopologySnapshot all;
  for (const auto& [name, host] : vhosts_) {
    proto::VhostSnapshot& saved = *all.add_vhosts();
    saved.set_name(name);
    saved.set_default_queue_type(host.default_queue_type);
    saved.set_is_protected(host.is_protected);
    for (const auto& [each, exchange] : host.exchanges) *saved.add_exchanges() = exchange.definition;
    for (const Binding& binding : host.bindings) *saved.add_bindings() = binding.to_proto();
    for (const auto& [each, queue] : host.local_queues) *saved.add_local_queues() = queue;
    for (const auto& [each, policy] : host.policies) *saved.add_policies() = policy.stored;
    for (const auto& [each, patterns] : host.role_patterns) *saved.add_role_patterns() = patterns.stored;
  }
  return '\1' + all.SerializeAsString();
}

Status Topology::restore(BytesView snapshot) {
  *this = Topology();
  if (snapshot.empty()) return {};
  if (snapshot.front() != '\1') return fail(ErrorCode::corrupt, "the exchanges are of an unknown version");
  TRY(const auto all, parsed<proto::TopologySnapshot>(snapshot.substr(1)));
  remove_vhost(Bytes(default_vhost));
  was_changed_ = true;
  for (const proto::VhostSnapshot& saved : all.vhosts()) {
    VirtualHost& host = vhosts_[saved.name()];
    host.default_queue_type = saved.default_queue_type();
    host.is_protected = saved.is_protected();
    for (const proto::Exchange& exchange : saved.exchanges()) add_exchange(host, exchange);
    for (const proto::Binding& binding : saved.bindings()) add_binding(host, Binding::from(binding));
    for (const proto::LocalQueue& queue : saved.local_queues()) add_local_queue(host, queue, queue.id());
    for (const proto::NamedPolicy& policy : saved.policies()) set_policy(saved.name(), policy);
    for (const proto::RolePatterns& patterns : saved.role_patterns()) set_patterns(host, patterns);
  }
  return {};
}

}  // namespace asterism::queues
