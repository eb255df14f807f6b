// What operators do with queues: the management API, the commands and the console all come here.
#pragma once

#include "services/queues/admin/json.h"
#include "services/queues/aws/signature.h"
#include "services/queues/broker/session.h"

namespace asterism::queues {

/// Errors of both: invalid_argument.
Result<QueueDeclaration> queue_from_json(Bytes name, const json::object& body);
Result<proto::Exchange> exchange_from_json(Bytes name, const json::object& body);

/// Errors: invalid_argument if a queue has refused the message.
Status check_taken(const Receipt& receipt);

/// For one request. Bodies and answers are those of RabbitMQ's management API. Lists have what the user has any
/// permission for; an empty `vhost` stands for all. Errors: those of Session.
class Admin {
 public:
  /// `from`: see Session::Options.
  Admin(Broker& broker, std::optional<Principal> user, std::optional<Address> from = {})
      : broker_(broker), user_(std::move(user)), from_(std::move(from)) {}

  Session session_in(BytesView vhost) const {
    return {broker_, {.vhost = Bytes(vhost), .user = user_, .from = from_, .is_operator = true}};
  }
  Broker& broker() const { return broker_; }
  bool is_superuser() const { return !user_ || user_->rights().superuser; }
  AuditedAct audit(std::string what) const {
    return {broker_.context.audit, role_name(user_), from_.value_or(Address()), std::move(what)};
  }
  const Topology& topology() const { return broker_.exchanges.topology(); }
  /// Before topology() and the lists are read. Errors also: not_found.
  Task<Status> refresh(BytesView vhost);

  /// By virtual host and name.
  Task<Result<std::vector<proto::QueueInfo>>> queues(Bytes vhost);
  Task<Result<proto::QueueInfo>> queue(Bytes vhost, Bytes name);
  std::vector<std::string> nodes_of(const proto::QueueName& queue) const { return broker_.groups.nodes_of(queue); }
  json::array exchanges(BytesView vhost) const;
  json::array bindings(BytesView vhost) const;
  json::array policies(BytesView vhost) const;
  json::array bindings_json(BytesView vhost, const std::vector<const Binding*>& bindings) const;
  bool may_see(std::string_view kind, BytesView vhost, BytesView name) const {
    return queues::may_see(user_, kind, vhost, name);
  }

  /// Of the user if `role` is empty. Only a superuser gets that of another.
  Task<Result<aws::AccessKey>> access_key(std::string role);

  /// For superusers.
  Status check_new_vhost(BytesView name) const;
  /// It may exist. Without `default_queue_type` it keeps the one that it has.
  Task<Status> add_vhost(Bytes name, std::optional<Bytes> default_queue_type = {});
  /// A protected virtual host cannot be deleted.
  Task<Status> protect_vhost(Bytes name, bool is_protected);
  /// Errors: unauthorized; unsupported while nodes of the last release are members.
  Status check_protection() const;
  Task<Status> delete_vhost(Bytes name);
  Task<Status> declare_queue(Bytes vhost, Bytes name, const json::object& body);
  Task<Status> declare_exchange(Bytes vhost, Bytes name, const json::object& body);
  /// `binding` has source and destination. Returns it whole.
  Task<Result<proto::Binding>> bind(Bytes vhost, proto::Binding binding, const json::object& body);

  /// Both need what check_policy_maker() checks, and return when the queues follow the change.
  Task<Status> set_policy(Bytes vhost, proto::NamedPolicy policy);
  Task<Status> delete_policy(Bytes vhost, Bytes name);
  /// A policy can send the messages of any queue anywhere, so it needs ALTER, SELECT and MODIFY on the virtual host.
  Status check_policy_maker(BytesView vhost) const;

  /// Whether a queue has taken it.
  Task<Result<bool>> publish(Bytes vhost, Bytes exchange, const json::object& body);
  /// One message for each of the `payloads`, with the body's other members. Returns their receipts.
  Task<Result<std::vector<Receipt>>> publish_each(Bytes vhost, Bytes exchange, const json::object& body,
                                                  std::vector<Bytes> payloads);
  Task<Result<json::array>> get(Bytes vhost, Bytes queue, const json::object& body);
  /// Moves up to so many ready messages, and returns their number. After an error some may be in both queues.
  Task<Result<uint64_t>> move(Bytes vhost, Bytes from, Bytes to, uint64_t most);

  Task<Result<json::object>> definitions(Bytes vhost);

 private:
  Status check_superuser() const;
  Task<Status> delete_queues(Bytes vhost);

  Broker& broker_;
  const std::optional<Principal> user_;
  const std::optional<Address> from_;
};

}  // namespace asterism::queues
