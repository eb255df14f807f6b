// Queues, exchanges, bindings and messages in the JSON of RabbitMQ's management API. Pure.
#pragma once

#include <boost/json/object.hpp>

#include "services/queues/message/message.h"
#include "services/queues/queue.pb.h"
#include "services/queues/routing/topology.h"

namespace asterism::queues {

namespace json = boost::json;

// Bytes that are no UTF-8 become U+FFFD.

json::object table_json(const FieldTable& table);
/// With `with_state`, also the numbers of messages and consumers.
json::object queue_json(const proto::QueueInfo& queue, bool with_state);
json::object vhost_json(BytesView name, const VirtualHost& host);
/// None if the virtual host's JSON does not say whether it is protected from deletion.
Result<std::optional<bool>> protection_in(const json::object& vhost);
/// Of a virtual host's JSON; empty for classic, and none if it names no type. Errors: invalid_argument.
Result<std::optional<Bytes>> default_queue_type_in(const json::object& vhost);
json::object exchange_json(BytesView vhost, const proto::Exchange& exchange);
json::object binding_json(BytesView vhost, const proto::Binding& binding);
json::object policy_json(BytesView vhost, const proto::NamedPolicy& policy);
/// Only the types of the members are checked. Errors: invalid_argument, corrupt.
Result<proto::NamedPolicy> policy_in(Bytes name, const json::object& body);
/// Tells the bindings between one source and one destination apart.
std::string properties_key(const proto::Binding& binding);

struct PayloadForm {
  bool is_base64 = false;  // otherwise only if it is no UTF-8
  size_t bytes_max = SIZE_MAX;
};
/// Errors: corrupt.
Result<json::object> delivery_json(const proto::Delivery& delivery, PayloadForm form, BytesView large_body = {});

/// Reads the members of a request. A missing or null member gives the default. The first error stays in `status`.
class JsonMembers {
 public:
  /// The object must outlive it.
  explicit JsonMembers(const json::object& object) : object_(object) {}

  Bytes text(std::string_view name, BytesView otherwise = "");
  /// Also from "true" and "false", which RabbitMQ's own tools send.
  bool flag(std::string_view name, bool otherwise = false);
  uint64_t number(std::string_view name, uint64_t otherwise);
  /// Encoded.
  Bytes table(std::string_view name);
  Properties properties(std::string_view name);
  /// Its objects.
  std::vector<const json::object*> list(std::string_view name);

  /// Errors: invalid_argument.
  Status status;

 private:
  const json::value* find(std::string_view name) const;
  void refuse(std::string_view name, std::string_view wanted);

  const json::object& object_;
};

}  // namespace asterism::queues
