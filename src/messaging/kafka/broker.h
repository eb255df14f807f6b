// What each of Kafka's requests does. Internal to this folder; server.h is the way in.
#pragma once

#include <map>

#include "gateway/access.h"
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
  /// A topic is visible to a client with any permission on it.
  bool knows(std::string_view topic) const;
};

/// Used by one core. The log must outlive it, and it its tasks.
class Broker {
 public:
  explicit Broker(messaging::PartitionedLog& log) : log_(log) {}

  /// The whole answer with its length; nothing where the client wants none. Errors end the connection: corrupt,
  /// unsupported.
  Task<Result<Bytes>> serve(Client& client, BytesView request);

 private:
  ServiceContext& context() const;
  Task<Result<Bytes>> serve_group(Client& client, const RequestHeader& header, BytesView request);
  Task<Result<Bytes>> serve_login(Client& client, const RequestHeader& header, BytesView request);
  Task<Result<Bytes>> serve_bare_login(Client& client, BytesView message);
  Task<Result<Bytes>> step_login(Client& client, Bytes message);
  bool is_announced(const Api& api) const;

  // requests_data.cc
  Task<std::optional<ProduceResponse>> serve(Client& client, ProduceRequest request);
  Task<FetchResponse> serve(Client& client, FetchRequest request, messaging::Partition::Fetched& fetched);
  Task<bool> collect(const Client& client, const FetchRequest& request, FetchResponse& response,
                     messaging::Partition::Fetched& fetched);
  Task<ListOffsetsResponse> serve(Client& client, ListOffsetsRequest request);
  Task<OffsetForLeaderEpochResponse> serve(Client& client, OffsetForLeaderEpochRequest request);
  Task<InitProducerIdResponse> serve(Client& client, InitProducerIdRequest request);
  Task<DeleteRecordsResponse> serve(Client& client, DeleteRecordsRequest request);

  // requests_groups.cc
  Task<FindCoordinatorResponse> serve(Client& client, FindCoordinatorRequest request);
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
  Task<MetadataResponse> serve(Client& client, MetadataRequest request);
  Task<DescribeClusterResponse> serve(Client& client, DescribeClusterRequest request);
  Task<CreateTopicsResponse> serve(Client& client, CreateTopicsRequest request);
  Task<DeleteTopicsResponse> serve(Client& client, DeleteTopicsRequest request);
  Task<CreatePartitionsResponse> serve(Client& client, CreatePartitionsRequest request);
  Task<DescribeConfigsResponse> serve(Client& client, DescribeConfigsRequest request);
  Task<AlterConfigsResponse> serve(Client& client, AlterConfigsRequest request);
  Task<IncrementalAlterConfigsResponse> serve(Client& client, IncrementalAlterConfigsRequest request);
  std::vector<MetadataResponse::Broker> brokers() const;
  int32_t controller() const;
  MetadataResponse::Topic describe(const messaging::Topic& topic) const;
  Task<void> own(const Client& client, std::string topic, Instant deadline);

  template <class Request>
  Task<Result<Bytes>> answer(Client& client, const RequestHeader& header, BytesView body);

  messaging::PartitionedLog& log_;
  FetchSessions sessions_;
};

/// For errors of requests that change topics.
Error error_of(const asterism::Error& error);

}  // namespace asterism::kafka
