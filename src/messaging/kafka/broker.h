// What each of Kafka's requests does. Internal to this folder; server.h is the way in.
#pragma once

#include <map>
#include <set>

#include "gateway/access.h"
#include "gateway/memory_share.h"
#include "messaging/kafka/fetch_sessions.h"
#include "messaging/kafka/login.h"
#include "messaging/kafka/messages.h"
#include "messaging/partition.h"
#include "messaging/topics.h"
#include "ports/network.h"

namespace asterism {
struct ServiceContext;
}  // namespace asterism

namespace asterism::messaging {
class PartitionedLog;
struct Topic;
}  // namespace asterism::messaging

namespace asterism::kafka {

/// The client of one connection.
struct Client {
  Address address;
  std::string id;
  std::unique_ptr<Login> login{};        // where clients must log in, until they have
  bool bare_login = false;               // its messages come without headers, as first clients of SASL sent them
  std::optional<Principal> principal{};  // none where logins are off
  /// By partition: the last sequence number of the latest batch that the client was told to send again.
  std::map<ShardId, int32_t> retried_up_to{};

  /// Rights are those of the cluster's roles: `read` to consume, `write` to produce, and so on.
  bool may(Permission permission, std::string_view topic) const {
    return !principal || principal->may(permission, messaging::topic_resource(topic));
  }
  /// As above, on all topics.
  bool may(Permission permission) const { return !principal || principal->may(permission, messaging::topic_resources); }
  /// A topic is visible to a client with any permission on it.
  bool knows(std::string_view topic) const;
};

/// Used by one core. The log must outlive it, and it its tasks.
class Broker {
 public:
  explicit Broker(messaging::PartitionedLog& log);

  /// For the requests and answers of all connections.
  MemoryShare& memory() { return memory_; }

  /// The whole answer with its length; nothing where the client wants none. Errors end the connection: corrupt,
  /// unsupported.
  Task<Result<Buffers>> serve(Client& client, const Buffer& message);

 private:
  ServiceContext& context() const;
  Task<Result<Buffers>> serve_produce(Client& client, const RequestHeader& header, const Buffer& message,
                                      BytesView body);
  Task<Result<Buffers>> serve_group(Client& client, const RequestHeader& header, BytesView request);
  Task<Result<Buffers>> serve_login(Client& client, const RequestHeader& header, BytesView request);
  Task<Result<Buffers>> serve_bare_login(Client& client, BytesView message);
  Task<Result<Bytes>> step_login(Client& client, Bytes message);
  bool is_announced(const Api& api) const;

  // requests_data.cc
  Task<std::optional<ProduceResponse>> produce(Client& client, ProduceRequest request, const Buffer& message);
  Task<FetchResponse> serve(Client& client, FetchRequest request);
  Task<bool> collect(const Client& client, const FetchRequest& request, FetchResponse& response,
                     messaging::Partition::Fetched& fetched, MemoryShare::Hold& held);
  Task<ListOffsetsResponse> serve(Client& client, ListOffsetsRequest request);
  Task<OffsetForLeaderEpochResponse> serve(Client& client, OffsetForLeaderEpochRequest request);
  Task<InitProducerIdResponse> serve(Client& client, InitProducerIdRequest request);
  Task<DeleteRecordsResponse> serve(Client& client, DeleteRecordsRequest request);
  Task<DescribeLogDirsResponse> serve(Client& client, DescribeLogDirsRequest request);
  Task<DescribeProducersResponse> serve(Client& client, DescribeProducersRequest request);

  // requests_groups.cc
  Task<FindCoordinatorResponse> serve(Client& client, FindCoordinatorRequest request, int16_t version);
  Task<JoinGroupResponse> serve(Client& client, JoinGroupRequest request, int16_t version);
  Task<SyncGroupResponse> serve(Client& client, SyncGroupRequest request);
  Task<HeartbeatResponse> serve(Client& client, HeartbeatRequest request);
  Task<LeaveGroupResponse> serve(Client& client, LeaveGroupRequest request, int16_t version);
  Task<OffsetCommitResponse> serve(Client& client, OffsetCommitRequest request);
  Task<OffsetFetchResponse> serve(Client& client, OffsetFetchRequest request);
  Task<OffsetDeleteResponse> serve(Client& client, OffsetDeleteRequest request);
  Task<DescribeGroupsResponse> serve(Client& client, DescribeGroupsRequest request);
  Task<ListGroupsResponse> serve(Client& client, ListGroupsRequest request);
  Task<DeleteGroupsResponse> serve(Client& client, DeleteGroupsRequest request);

  // requests_topics.cc
  Task<ApiVersionsResponse> serve(Client& client, ApiVersionsRequest request);
  Task<MetadataResponse> serve(Client& client, MetadataRequest request, int16_t version);
  Task<DescribeClusterResponse> serve(Client& client, DescribeClusterRequest request);
  Task<CreateTopicsResponse> serve(Client& client, CreateTopicsRequest request);
  Task<DeleteTopicsResponse> serve(Client& client, DeleteTopicsRequest request);
  Task<CreatePartitionsResponse> serve(Client& client, CreatePartitionsRequest request);
  Task<DescribeAclsResponse> serve(Client& client, DescribeAclsRequest request);
  std::vector<MetadataResponse::Broker> brokers() const;
  int32_t controller() const;
  MetadataResponse::Topic describe(const messaging::Topic& topic) const;
  Task<void> own(const Client& client, std::string topic, Instant deadline);

  // requests_configs.cc
  Task<DescribeConfigsResponse> serve(Client& client, DescribeConfigsRequest request);
  Task<AlterConfigsResponse> serve(Client& client, AlterConfigsRequest request);
  Task<IncrementalAlterConfigsResponse> serve(Client& client, IncrementalAlterConfigsRequest request);

  template <class Request>
  Task<Result<Buffers>> answer(Client& client, const RequestHeader& header, BytesView body);

  messaging::PartitionedLog& log_;
  MemoryShare memory_;
  FetchSessions sessions_;
};

inline constexpr const char* endpoint_name = "kafka";
inline constexpr const char* no_transactions = "Transactions are not supported.";
inline constexpr Duration topic_timeout = 10s;

/// Kafka's operations, as the bits of the fields `authorized_operations`.
namespace operation {
inline constexpr int32_t read = 1 << 3, write = 1 << 4, create = 1 << 5, drop = 1 << 6, alter = 1 << 7,
                         describe = 1 << 8, describe_configs = 1 << 10, alter_configs = 1 << 11,
                         idempotent_write = 1 << 12;
}  // namespace operation

/// Keeps the first of the items with the same key: repeating a short name must not multiply a long answer.
template <class Item, class Key>
void drop_repeats(std::vector<Item>& items, Key key) {
  std::set<std::decay_t<std::invoke_result_t<Key, const Item&>>> seen;
  std::vector<Item> kept;
  for (Item& item : items)
    if (seen.insert(std::invoke(key, item)).second) kept.push_back(std::move(item));
  items = std::move(kept);
}

inline ConfigSource source_of(const messaging::SettingValues& values, const messaging::SettingKind& kind) {
  return values.contains(kind.name) ? ConfigSource::topic : ConfigSource::default_value;
}

/// For errors of requests that change topics.
Error error_of(const asterism::Error& error);

}  // namespace asterism::kafka
