// What RabbitMQ's management API tells of the cluster and its clients.
#pragma once

#include "services/queues/admin/admin.h"
#include "services/queues/admin/rates.h"

namespace asterism::queues {

/// The node in RabbitMQ's form: "asterism@n1".
std::string node_name(BytesView node);

// Each appends the objects of one connection. Channels and consumers must have been asked for.
void add_connection_json(const proto::ClientConnection& connection, json::array& all);
void add_channels_json(const proto::ClientConnection& connection, json::array& all);
void add_consumers_json(const proto::ClientConnection& connection, json::array& all);
std::string connection_name(const proto::ClientConnection& connection);

/// To an object's "message_stats".
void add_rates_json(const QueueRates& rates, json::object& stats);

json::array nodes_json(const Broker& broker);
/// The roles that may log in, without their passwords.
json::array users_json(const AccessState& access);
json::array feature_flags_json();

/// `check`: the words behind health/checks/. Errors: not_found (no such check); any other: the check has failed.
Task<Status> check_health(Broker& broker, std::vector<Bytes> check);

}  // namespace asterism::queues
