#include "services/queues/admin/admin.h"

#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "engine/runtime/slices.h"
#include "front/access/resource_pattern.h"
#include "services/queues/settings.h"
#include "services/queues/store/named_policies.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

using Settle = proto::Command::Settle;

constexpr uint64_t taken_at_once_max = 1000;

std::unexpected<Error> has_no_room() {
  return fail(ErrorCode::no_space, "the node is low on disk, and takes no messages");
}

/// Before RabbitMQ 3.7 it was the flag `requeue`.
Result<Settle::Kind> settlement_in(JsonMembers& members) {
  const Bytes mode = members.text("ackmode", members.flag("requeue", true) ? "ack_requeue_true" : "ack_requeue_false");
  if (mode == "ack_requeue_true") return Settle::GIVE_BACK;
  if (mode == "ack_requeue_false") return Settle::ACKNOWLEDGE;
  if (mode == "reject_requeue_true") return Settle::REQUEUE;
  if (mode == "reject_requeue_false") return Settle::REJECT;
  return fail(ErrorCode::invalid_argument,
              "'ackmode' must be ack_requeue_true, ack_requeue_false, reject_requeue_true "
              "or reject_requeue_false");
}

Task<Status> move_one(Session& session, const Holder& holder, const proto::Delivery& delivery, const Bytes& queue,
                      std::shared_ptr<Receipt> receipt) {
  CO_TRY(Message message, Message::decode(delivery.message()));
  CO_TRY(const Buffer large_body, co_await session.large_bodies().read(holder.group(), delivery.message()));
  message.was_delivered = delivery.redelivered();
  message.prepare_move();
  const Publication publication{.routing_keys = {queue}, .message = message.encode(), .large_body = large_body};
  co_return co_await session.publish(publication, std::move(receipt));
}

Task<Result<json::array>> messages_json(Session& session, const Session::Got& got, PayloadForm form) {
  json::array messages;
  for (const proto::Delivery& each : got.deliveries) {
    if (each.is_large() && form.bytes_max > inline_body_bytes_max)
      co_return fail(ErrorCode::too_large,
                     "a message has more than {} MiB: receive it by AMQP, or give the API 'truncate'",
                     inline_body_bytes_max >> 20);
    CO_TRY(const Buffer large_body, co_await session.large_bodies().read(got.holder->group(), each.message()));
    CO_TRY(json::object message, delivery_json(each, form, large_body));
    message["message_count"] = got.ready + got.deliveries.size() - messages.size() - 1;
    messages.push_back(std::move(message));
  }
  co_return messages;
}

/// A queue without a type would get the default type of its virtual host from an import.
json::object exported_queue(const proto::QueueInfo& queue, const Topology& topology) {
  json::object exported = queue_json(queue, false);
  const Result<const VirtualHost*> host = topology.vhost(queue.definition().queue().vhost());
  if (host && !(*host)->default_queue_type.empty())
    exported["arguments"].as_object().emplace("x-queue-type", "classic");
  return exported;
}

/// A queue that drops its head would lose messages to a move. After one that does not fit, none does.
bool count_if_room(proto::QueueInfo& target, const proto::Delivery& delivery) {
  proto::QueueState& state = *target.mutable_state();
  state.set_ready(state.ready() + 1);
  state.set_ready_bytes(state.ready_bytes() + Message::decode(delivery.message())->body_bytes());
  return !exceeds_length(target.definition().policy(), state, 0, 0);
}

}  // namespace

Task<Status> Admin::refresh(BytesView vhost) {
  CO_TRY_STATUS(co_await broker_.exchanges.refresh());
  if (!vhost.empty()) CO_TRY_STATUS(topology().vhost(vhost));
  co_return Status();
}

Status Admin::check_superuser() const {
  if (is_superuser()) return {};
  return fail(ErrorCode::unauthorized, "only a superuser adds, changes and deletes virtual hosts");
}

Task<Result<std::vector<proto::QueueInfo>>> Admin::queues(Bytes vhost) {
  CO_TRY(std::vector<proto::QueueInfo> all, co_await broker_.groups.list(std::move(vhost)));
  std::erase_if(all, [this](const proto::QueueInfo& each) {
    return !may_see(queue_resources, each.definition().queue().vhost(), each.definition().queue().name());
  });
  co_return all;
}

Task<Result<proto::QueueInfo>> Admin::queue(Bytes vhost, Bytes name) {
  if (!may_see(queue_resources, vhost, name))
    CO_TRY_STATUS(session_in(vhost).check(Permission::read, queue_resources, name));
  co_return co_await broker_.groups.describe(queue_name(vhost, name));
}

json::array Admin::exchanges(BytesView vhost) const {
  json::array all;
  for (const auto& [host_name, host] : topology().vhosts())
    for (const auto& [name, exchange] : host.exchanges)
      if ((vhost.empty() || vhost == host_name) && may_see(exchange_resources, host_name, name))
        all.push_back(exchange_json(host_name, exchange.definition));
  return all;
}

json::array Admin::bindings_json(BytesView vhost, const std::vector<const Binding*>& bindings) const {
  json::array all;
  for (const Binding* each : bindings)
    if (may_see(each->to_exchange ? exchange_resources : queue_resources, vhost, each->destination))
      all.push_back(binding_json(vhost, each->to_proto()));
  return all;
}

json::array Admin::bindings(BytesView vhost) const {
  json::array all;
  for (const auto& [host_name, host] : topology().vhosts()) {
    if (!vhost.empty() && vhost != host_name) continue;
    std::vector<const Binding*> its;
    for (const Binding& binding : host.bindings) its.push_back(&binding);
    for (json::value& each : bindings_json(host_name, its)) all.push_back(std::move(each));
  }
  return all;
}

json::array Admin::policies(BytesView vhost) const {
  json::array all;
  for (const auto& [host_name, host] : topology().vhosts())
    if ((vhost.empty() || vhost == host_name) && may_see(queue_resources, host_name, ""))
      for (const auto& [name, policy] : host.policies) all.push_back(policy_json(host_name, policy.stored));
  return all;
}

Task<Result<aws::AccessKey>> Admin::access_key(std::string role) {
  if (broker_.context.logins == nullptr)
    co_return fail(ErrorCode::unsupported, "the cluster has no logins, so it takes any access key");
  if (role.empty() && !user_) co_return fail(ErrorCode::invalid_argument, "name the role whose key you want");
  if (role.empty()) role = user_->role();
  if (user_ && user_->role() != role && !user_->rights().superuser)
    co_return fail(ErrorCode::unauthorized, "only a superuser gets the access key of another role");
  CO_TRY_STATUS(co_await refresh(""));
  const Role* found = broker_.context.access.role(role);
  if (const auto key = found != nullptr && found->login ? aws::AccessKey::of(*found) : std::nullopt) co_return *key;
  co_return fail(ErrorCode::not_found, "there is no role '{}' that logs in with a password", role);
}

Status Admin::check_new_vhost(BytesView name) const {
  TRY_STATUS(check_superuser());
  if (name.empty() || name.size() > name_bytes_max || name.contains('\0') || !is_utf8(name))
    return fail(ErrorCode::invalid_argument, "the name of a virtual host is UTF-8 of 1 to 255 bytes, without NUL");
  return {};
}

Task<Status> Admin::add_vhost(Bytes name, std::optional<Bytes> default_queue_type) {
  CO_TRY_STATUS(check_new_vhost(name));
  proto::TopologyChange change;
  change.set_vhost(std::move(name));
  change.set_add_vhost(true);
  CO_TRY_STATUS(co_await broker_.exchanges.change(change));
  if (!default_queue_type) co_return Status();
  change.set_set_default_queue_type(std::move(*default_queue_type));
  co_return co_await broker_.exchanges.change(std::move(change));
}

Status Admin::check_protection() const {
  TRY_STATUS(check_superuser());
  if (broker_.context.member.cluster.level() >= protected_vhost_feature_level) return {};
  return fail(ErrorCode::unsupported, "protected_from_deletion needs feature level {}: upgrade all nodes",
              protected_vhost_feature_level);
}

Task<Status> Admin::protect_vhost(Bytes name, bool is_protected) {
  CO_TRY_STATUS(check_superuser());
  CO_TRY_STATUS(co_await refresh(""));
  CO_TRY(const VirtualHost* host, topology().vhost(name));
  if (host->is_protected == is_protected) co_return Status();
  (void)co_await broker_.context.member.wait_for_level(protected_vhost_feature_level);
  CO_TRY_STATUS(check_protection());
  proto::TopologyChange change;
  change.set_vhost(std::move(name));
  change.set_set_protected(is_protected);
  co_return co_await broker_.exchanges.change(std::move(change));
}

Task<Status> Admin::delete_queues(Bytes vhost) {
  CO_TRY(const auto all, co_await queues(vhost));
  Session session = session_in(vhost);
  for (const proto::QueueInfo& each : all)
    CO_TRY_STATUS(co_await session.delete_queue(each.definition().queue().name(), false, false));
  co_return Status();
}

/// The second pass finds the queues that clients have declared during the first.
Task<Status> Admin::delete_vhost(Bytes name) {
  CO_TRY_STATUS(check_superuser());
  CO_TRY_STATUS(co_await refresh(""));
  proto::TopologyChange change;
  change.set_vhost(name);
  change.set_delete_vhost(true);
  CO_TRY_STATUS(topology().needs(change));
  CO_TRY_STATUS(co_await delete_queues(name));
  CO_TRY_STATUS(co_await broker_.exchanges.change(std::move(change)));
  co_return co_await delete_queues(std::move(name));
}

Result<QueueDeclaration> queue_from_json(Bytes name, const json::object& body) {
  JsonMembers members(body);
  QueueDeclaration declaration{.name = std::move(name),
                               .durable = members.flag("durable"),
                               .auto_delete = members.flag("auto_delete"),
                               .arguments = members.table("arguments"),
                               .takes_default_type = true};
  TRY_STATUS(members.status);
  if (declaration.name.empty()) return fail(ErrorCode::invalid_argument, "a queue needs a name");
  return declaration;
}

Task<Status> Admin::declare_queue(Bytes vhost, Bytes name, const json::object& body) {
  CO_TRY(QueueDeclaration declaration, queue_from_json(std::move(name), body));
  Session session = session_in(vhost);
  CO_TRY_STATUS(co_await session.declare_queue(std::move(declaration)));
  co_return Status();
}

Result<proto::Exchange> exchange_from_json(Bytes name, const json::object& body) {
  JsonMembers members(body);
  proto::Exchange exchange;
  exchange.set_name(std::move(name));
  exchange.set_type(members.text("type", "direct"));
  exchange.set_durable(members.flag("durable"));
  exchange.set_auto_delete(members.flag("auto_delete"));
  exchange.set_internal(members.flag("internal"));
  exchange.set_arguments(members.table("arguments"));
  TRY_STATUS(members.status);
  return exchange;
}

Task<Status> Admin::declare_exchange(Bytes vhost, Bytes name, const json::object& body) {
  CO_TRY(proto::Exchange exchange, exchange_from_json(std::move(name), body));
  Session session = session_in(vhost);
  co_return co_await session.declare_exchange(std::move(exchange));
}

Task<Result<proto::Binding>> Admin::bind(Bytes vhost, proto::Binding binding, const json::object& body) {
  JsonMembers members(body);
  binding.set_key(members.text("routing_key"));
  CO_TRY(FieldTable arguments, FieldTable::decode(members.table("arguments")));
  CO_TRY_STATUS(members.status);
  arguments.sort();
  binding.set_arguments(arguments.encode());
  Session session = session_in(vhost);
  CO_TRY_STATUS(co_await session.bind(binding));
  co_return binding;
}

Status Admin::check_policy_maker(BytesView vhost) const {
  for (const Permission each : {Permission::alter, Permission::read, Permission::write})
    if (user_ && !user_->may(each, named_resource(vhost_resources, vhost)))
      return fail(ErrorCode::unauthorized, "policies need ALTER, SELECT and MODIFY on VHOST '{}'", vhost);
  return {};
}

Task<Status> Admin::set_policy(Bytes vhost, proto::NamedPolicy policy) {
  Session session = session_in(vhost);
  AuditedAct act = session.audit("SET POLICY", policy.name());
  Status changed = check_policy_maker(vhost);
  if (changed) changed = check_policy(policy);
  proto::TopologyChange change;
  *change.mutable_set_policy() = std::move(policy);
  if (changed) changed = co_await session.change_topology(std::move(change));
  CO_TRY_STATUS(act.end(changed));
  co_await broker_.policy_keeper.await_all();
  co_return Status();
}

Task<Status> Admin::delete_policy(Bytes vhost, Bytes name) {
  CO_TRY_STATUS(co_await refresh(""));
  CO_TRY(const VirtualHost* host, topology().vhost(vhost));
  Session session = session_in(vhost);
  AuditedAct act = session.audit("DELETE POLICY", name);
  Status changed = check_policy_maker(vhost);
  if (changed && !host->policies.contains(name)) changed = no_such("policy", name, vhost);
  proto::TopologyChange change;
  change.set_delete_policy(std::move(name));
  if (changed) changed = co_await session.change_topology(std::move(change));
  CO_TRY_STATUS(act.end(changed));
  co_await broker_.policy_keeper.await_all();
  co_return Status();
}

Status check_taken(const Receipt& receipt) {
  if (!receipt.is_refused) return {};
  return fail(ErrorCode::invalid_argument,
              "a queue has reached its maximal length, or is local to a node that is down");
}

Task<Result<bool>> Admin::publish(Bytes vhost, Bytes exchange, const json::object& body) {
  JsonMembers members(body);
  std::vector<Bytes> payloads{members.text("payload")};
  CO_TRY_STATUS(members.status);
  CO_TRY(const auto receipts, co_await publish_each(std::move(vhost), std::move(exchange), body, std::move(payloads)));
  CO_TRY_STATUS(check_taken(receipts.front()));
  co_return receipts.front().is_routed;
}

Task<Result<std::vector<Receipt>>> Admin::publish_each(Bytes vhost, Bytes exchange, const json::object& body,
                                                       std::vector<Bytes> payloads) {
  JsonMembers members(body);
  const Bytes key = members.text("routing_key"), encoding = members.text("payload_encoding", "string");
  const Properties properties = members.properties("properties");
  CO_TRY_STATUS(members.status);
  if (payloads.size() > published_at_once_max)
    co_return fail(ErrorCode::too_large, "a request has at most {} messages", published_at_once_max);
  if (encoding != "string" && encoding != "base64")
    co_return fail(ErrorCode::invalid_argument, "'payload_encoding' must be string or base64");
  for (Bytes& payload : payloads)
    if (encoding == "base64" && !payload.empty() && !from_base64(std::exchange(payload, {}), payload, SIZE_MAX))
      co_return fail(ErrorCode::invalid_argument, "'payload' is not base64");
  if (broker_.groups.lacks_disk()) co_return has_no_room();
  Session session = session_in(vhost);
  CO_TRY_STATUS(session.check_user_id(properties));
  CO_TRY_STATUS(properties.check_copies());
  const auto receipts = std::make_shared<std::vector<Receipt>>(payloads.size());
  Slicer slicer;
  for (size_t i = 0; i < payloads.size(); ++i) {
    co_await slicer.after_call();
    CO_TRY(const Publication publication,
           Publication::of({.exchange = exchange, .routing_key = key, .body = payloads[i]}, properties));
    CO_TRY_STATUS(co_await session.publish(publication, {receipts, &(*receipts)[i]}));
  }
  CO_TRY_STATUS(co_await session.sender().drain());
  co_return *receipts;
}

Task<Result<json::array>> Admin::get(Bytes vhost, Bytes queue, const json::object& body) {
  JsonMembers members(body);
  const uint64_t count = std::min(members.number("count", 1), taken_at_once_max);
  const PayloadForm form{.is_base64 = members.text("encoding") == "base64",
                         .bytes_max = members.number("truncate", SIZE_MAX)};
  CO_TRY(const Settle::Kind settlement, settlement_in(members));
  CO_TRY_STATUS(members.status);
  Session session = session_in(vhost);
  CO_TRY(const Session::Got got, co_await session.get(queue, static_cast<uint32_t>(count)));
  Result<json::array> messages = co_await messages_json(session, got, form);
  for (const proto::Delivery& each : got.deliveries)
    session.sender().settle(*got.holder, each.number(), messages ? settlement : Settle::GIVE_BACK);
  CO_TRY_STATUS(co_await session.sender().drain());
  co_return messages;
}

Task<Result<uint64_t>> Admin::move(Bytes vhost, Bytes from, Bytes to, uint64_t most) {
  if (from == to) co_return fail(ErrorCode::invalid_argument, "the two queues are the same");
  if (broker_.groups.lacks_disk()) co_return has_no_room();
  Session session = session_in(vhost);
  CO_TRY_STATUS(session.check(Permission::write, queue_resources, to));
  CO_TRY(proto::QueueInfo target, co_await session.touch_queue(to));
  CO_TRY(const Session::Got got, co_await session.get(from, static_cast<uint32_t>(std::min(most, taken_at_once_max))));
  Status sent;
  std::vector<std::shared_ptr<Receipt>> receipts;
  for (const proto::Delivery& each : got.deliveries) {
    receipts.push_back(std::make_shared<Receipt>());
    if (sent && count_if_room(target, each)) sent = co_await move_one(session, *got.holder, each, to, receipts.back());
  }
  (void)co_await session.sender().drain();
  uint64_t moved = 0;
  for (size_t i = 0; i < receipts.size(); ++i) {
    const bool has_arrived = receipts[i]->is_routed && !receipts[i]->is_refused;
    session.sender().settle(*got.holder, got.deliveries[i].number(),
                            has_arrived ? Settle::ACKNOWLEDGE : Settle::GIVE_BACK);
    moved += has_arrived ? 1 : 0;
  }
  co_await session.sender().finish();
  CO_TRY_STATUS(session.failure());
  CO_TRY_STATUS(sent);
  if (moved < receipts.size()) co_return fail(ErrorCode::invalid_argument, "queue '{}' takes no more messages", to);
  co_return moved;
}

Task<Result<json::object>> Admin::definitions(Bytes vhost) {
  CO_TRY_STATUS(co_await refresh(vhost));
  CO_TRY(const auto all, co_await queues(vhost));
  json::array hosts, lasting, own_exchanges, its_bindings;
  std::set<Bytes> exclusive;
  for (const auto& [name, host] : topology().vhosts())
    if ((vhost.empty() || vhost == name) && may_see(queue_resources, name, "")) hosts.push_back(vhost_json(name, host));
  for (const proto::QueueInfo& each : all) {
    if (each.is_down())
      CO_TRY_STATUS(co_await queue(each.definition().queue().vhost(), each.definition().queue().name()));
    if (each.definition().owner() == 0) lasting.push_back(exported_queue(each, topology()));
    if (each.definition().owner() != 0) exclusive.insert(key::name(each.definition().queue()));
  }
  for (json::value& each : exchanges(vhost))
    if (const json::string& name = each.at("name").as_string(); !name.empty() && !name.starts_with("amq."))
      own_exchanges.push_back(std::move(each));
  for (json::value& each : bindings(vhost)) {
    const auto destination = queue_name(each.at("vhost").as_string(), each.at("destination").as_string());
    each.as_object().erase("properties_key");
    if (each.at("destination_type") != "queue" || !exclusive.contains(key::name(destination)))
      its_bindings.push_back(std::move(each));
  }
  json::object file;
  file["rabbit_version"] = rabbitmq_version(broker_.context.settings);
  file["vhosts"] = std::move(hosts);
  file["policies"] = policies(vhost);
  file["queues"] = std::move(lasting);
  file["exchanges"] = std::move(own_exchanges);
  file["bindings"] = std::move(its_bindings);
  co_return file;
}

}  // namespace asterism::queues
