// What each of Kafka's requests does. Internal to this folder; server.h is the way in.
#pragma once

#include <map>
#include <set>

#include "engine/runtime/slices.h"
#include "front/clients/memory_share.h"
#include "services/log/kafka/connected_client.h"
#include "services/log/kafka/fetch_sessions.h"
#include "services/log/kafka/messages/all.h"
#include "services/log/partitions/partition.h"
#include "services/log/shares/share_sessions.h"
#include "services/log/topics.h"

namespace asterism {
struct ServiceContext;
}  // namespace asterism

namespace asterism::log {
class PartitionedLog;
struct Topic;
}  // namespace asterism::log

namespace asterism::kafka {

/// Used by one core. The log must outlive it, and it its tasks.
class Broker {
 public:
  explicit Broker(log::PartitionedLog& log);

  /// For the requests and answers of all connections.
  MemoryShare& memory() { return memory_; }

  /// The whole answer with its length; nothing where the client wants none. Errors end the connection: corrupt,
  /// unsupported, and unavailable where records with acks=0 were refused.
  Task<Result<Buffers>> serve(Client& client, const Buffer& message);
  void report(MetricsPage& page) const { shares_.report(page); }

 private:
  ServiceContext& context() const;
  Task<Result<Buffers>> serve_produce(Client& client, const RequestHeader& header, const Buffer& message,
                                      BytesView body);
  Task<Result<Buffers>> dispatch(Client& client, const RequestHeader& header, BytesView body);
  Task<Result<Buffers>> serve_login(Client& client, const RequestHeader& header, BytesView request);
  Task<Result<Buffers>> serve_bare_login(Client& client, BytesView message);
  Task<Result<Bytes>> step_login(Client& client, Bytes message);
  bool is_announced(const Api& api) const;
  void answer_quorum_calls();

  // Each in the file requests_*.cc of its subject.
#define DECLARE(Name, ...) Task<Name##Response> serve(Client& client, Name##Request request, int16_t version);
  KAFKA_ANSWERED_APIS(DECLARE)
#undef DECLARE

  Task<ProduceResponse> produce(Client& client, ProduceRequest request, int16_t version, const Buffer& message);
  Task<bool> collect(const Client& client, const FetchRequest& request, FetchResponse& response,
                     log::Partition::Fetched& fetched, MemoryShare::Hold& held);
  std::vector<MetadataResponse::Broker> brokers() const;
  int32_t controller() const;
  MetadataResponse::Topic describe(const log::Topic& topic) const;
  Task<void> own(const Client& client, std::string topic, Instant deadline);

  template <class Request>
  Task<Result<Buffers>> answer(Client& client, const RequestHeader& header, BytesView body);

  log::PartitionedLog& log_;
  MemoryShare memory_;
  FetchSessions sessions_;
  log::ShareSessions shares_;
  bool has_warned_of_acls_ = false;
};

inline constexpr const char* endpoint_name = "kafka";
inline constexpr Duration topic_timeout = 10s;
/// From this size on a request is decoded, and its answer encoded, in slices.
inline constexpr size_t large_request_bytes = 64 << 10;

/// Kafka's operations, as the bits of the fields `authorized_operations`.
namespace operation {
inline constexpr int32_t read = 1 << 3, write = 1 << 4, create = 1 << 5, drop = 1 << 6, alter = 1 << 7,
                         describe = 1 << 8, describe_configs = 1 << 10, alter_configs = 1 << 11,
                         idempotent_write = 1 << 12;
}  // namespace operation

/// Keeps the first of the items with the same key: repeating a short name must not multiply a long answer.
template <class Item, class Key>
MaybeInSlices drop_repeats(std::vector<Item>& items, Key key) {
  constexpr size_t many_items = 1000;
  return in_slices_if(items.size() >= many_items, [&items, key] {
    std::set<std::decay_t<std::invoke_result_t<Key, const Item&>>> seen;
    std::erase_if(items, [&](const Item& item) { return !seen.insert(counting(key)(item)).second; });
    for (; !seen.empty(); spend_work(1)) seen.erase(seen.begin());
  });
}

inline ConfigSource source_of(const log::SettingValues& values, const log::SettingKind& kind) {
  return values.contains(kind.name) ? ConfigSource::topic : ConfigSource::default_value;
}

/// For errors of requests that change topics.
Error error_of(const asterism::Error& error);

/// Puts an error with its message into a response, or into a part of one.
void set_error(auto& part, Error error, std::string message) {
  part.error = error;
  part.error_message = std::move(message);
}

}  // namespace asterism::kafka
