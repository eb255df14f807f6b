// Virtual hosts, exchanges, bindings, policies and the places of local queues: the section "exchanges" of the metadata
// log, which every node has. Pure.
#pragma once

#include <map>
#include <set>

#include "engine/cluster/metadata_log.h"
#include "services/queues/routing/named_policy.h"

namespace asterism::queues {

struct Binding {
  Bytes source{}, key{};
  bool to_exchange = false;
  Bytes destination{}, arguments{};
  // These do not tell bindings apart.
  mutable uint64_t queue_id = 0;
  FieldTable decoded_arguments{};

  static Binding from(const proto::Binding& stored);
  proto::Binding to_proto() const;
  /// The key as a consistent-hash exchange reads it. 0 unless it is a number from 1 to hash_weight_max.
  uint32_t hash_weight() const;
  bool operator<(const Binding& other) const;
};

struct Exchange {
  enum class Type : uint8_t { direct, fanout, topic, headers, consistent_hash };
  static constexpr BytesView delayed_type = "x-delayed-message", consistent_hash_type = "x-consistent-hash";

  /// Errors: invalid_argument, for the type and its arguments.
  static Result<Exchange> from(const proto::Exchange& definition);

  proto::Exchange definition;
  Type type = Type::direct;  // of a delayed exchange: its x-delayed-type
  bool is_delayed = false;
  std::optional<Bytes> alternate{};
  /// What a consistent-hash exchange hashes in place of the routing key. One at most is not empty.
  Bytes hash_header{}, hash_property{};
};

struct RolePatterns {
  proto::RolePatterns stored;
  Pattern configure, write, read;
};

struct VirtualHost {
  struct ByDestination {
    bool operator()(const Binding* a, const Binding* b) const;
  };

  /// Null if there is none.
  const Exchange* exchange(BytesView name) const;
  std::vector<const Binding*> bindings_from(BytesView source) const;
  std::vector<const Binding*> bindings_to(BytesView destination, bool is_exchange) const;
  /// Of those that are for it, the one with the highest priority, and then the first name. Null if there is none.
  const NamedPolicy* policy_for(NamedPolicy::Subject subject, BytesView name, bool is_fallback = false) const;
  /// By its arguments, or else by its policy.
  std::optional<BytesView> alternate_for(const Exchange& exchange) const;

  /// With the default exchange, whose name is empty, and with amq.direct and the like.
  std::map<Bytes, Exchange, std::less<>> exchanges;
  std::set<Binding> bindings;  // by source, then by key
  std::set<const Binding*, ByDestination> by_destination;
  std::map<Bytes, proto::LocalQueue, std::less<>> local_queues;
  std::map<Bytes, NamedPolicy, std::less<>> policies;
  std::map<Bytes, RolePatterns, std::less<>> role_patterns;
  Bytes default_queue_type;   // empty for classic
  bool is_protected = false;  // from deletion
};

class Topology final : public MetadataSection {
 public:
  static constexpr const char* section_name = "exchanges";
  static constexpr BytesView default_vhost = "/";

  Topology() { add_vhost(Bytes(default_vhost)); }

  const std::map<Bytes, VirtualHost, std::less<>>& vhosts() const { return vhosts_; }
  /// Errors: not_found.
  Result<const VirtualHost*> vhost(BytesView name) const;
  bool was_changed() const { return was_changed_; }
  /// A hash of all policies; 0 if there are none.
  uint64_t policies_digest() const { return policies_digest_; }
  /// Null unless a local queue has the name, or is about to get it.
  const proto::LocalQueue* local_queue(const proto::QueueName& queue) const;
  /// Whether a binding leads to this queue or to an earlier one of its name, or it has a place.
  bool binds(const proto::QueueName& queue) const;
  /// Whether the change would change anything. Errors, as of apply(): not_found; invalid_argument (another exchange has
  /// the name, or it is in use), too_large; wrong_epoch (SetArguments).
  Result<bool> needs(const proto::TopologyChange& change) const;

  /// The command is a TopologyChange.
  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

 private:
  Result<bool> needs_exchange(BytesView vhost_name, const VirtualHost& host, const proto::Exchange& wanted) const;
  Result<bool> needs_binding(BytesView vhost_name, const VirtualHost& host, const proto::Binding& wanted) const;
  Result<bool> needs_arguments(const VirtualHost& host, const proto::TopologyChange::SetArguments& change) const;
  Result<bool> needs_policy(const VirtualHost& host, const proto::NamedPolicy& wanted) const;
  Result<bool> needs_patterns(const VirtualHost& host, const proto::RolePatterns& wanted) const;
  Status check_room(size_t weight) const;
  VirtualHost& add_vhost(const Bytes& name);
  void add_exchange(VirtualHost& host, const proto::Exchange& definition);
  void add_binding(VirtualHost& host, Binding binding);
  void add_local_queue(VirtualHost& host, proto::LocalQueue queue, uint64_t id);
  void set_arguments(VirtualHost& host, const proto::TopologyChange::SetArguments& change);
  void set_policy(const Bytes& vhost_name, const proto::NamedPolicy& policy);
  void remove_policy(const Bytes& vhost_name, const Bytes& name);
  void set_patterns(VirtualHost& host, const proto::RolePatterns& patterns);
  void forget_queue(VirtualHost& host, const proto::QueueName& queue);
  void remove_binding(VirtualHost& host, const Binding& binding);
  void remove_bindings(VirtualHost& host, const std::vector<const Binding*>& bindings);
  void remove_exchange(VirtualHost& host, const Bytes& name);
  void remove_vhost(const Bytes& name);

  std::map<Bytes, VirtualHost, std::less<>> vhosts_;
  size_t bytes_ = 0;  // see topology_bytes_max
  uint64_t policies_digest_ = 0;
  bool was_changed_ = false;
};

/// Errors: not_found, in RabbitMQ's words. `kind`: "queue" or "exchange".
std::unexpected<Error> no_such(std::string_view kind, BytesView name, BytesView vhost);
/// Errors: already_exists, in RabbitMQ's words: another connection has the queue for itself.
std::unexpected<Error> is_locked(const proto::QueueName& queue);
/// Errors: invalid_argument, in RabbitMQ's words.
std::unexpected<Error> inequivalent(std::string_view argument, std::string_view kind, BytesView name, BytesView vhost,
                                    std::string_view received, std::string_view current);

}  // namespace asterism::queues
