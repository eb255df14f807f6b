// One Redis client: what its connection remembers, and the way of its commands. client.cc takes them in order;
// local_commands.h has those that no group runs.
#pragma once

#include "services/keys/commands/call.h"
#include "services/keys/redis/link.h"

namespace asterism::keys {

class BlockedCommand;
class ProxyBatch;
namespace local {
struct LocalCommand;
}

/// Used by one core. The server must outlive it.
class Client final : public Subscriber {
 public:
  /// Of its subscriptions together, and of its watched keys, with 64 bytes added for each.
  static constexpr size_t names_bytes_max = 8 << 20;

  /// What follows MULTI.
  struct Transaction {
    std::vector<Bytes> requests{};
    size_t bytes = 0;
    bool writes = false, has_error = false;
  };

  Client(Server& of, std::unique_ptr<Stream> stream, std::string_view port);
  ~Client();

  /// Until the connection ends.
  Task<void> serve();

  resp::Reply reply() { return {link.output(), protocol}; }
  bool is_logged_in() const { return server.context.logins == nullptr || (user && user->rights().login); }
  std::string user_name() const { return user ? user->role() : "default"; }
  /// Errors: invalid_argument (NOPERM).
  Status check_superuser(std::string_view what) const;
  /// A user sees and ends its own connections, and a superuser all.
  bool may_be_managed_by(const std::optional<Principal>& asker) const;
  bool may_read_channel(BytesView channel) const;
  /// As INFO and HELLO tell it.
  const char* mode() const { return is_sentinel ? "sentinel" : is_cluster && !is_proxied ? "cluster" : "standalone"; }
  size_t subscription_count() const;
  /// With its database, protocol and rights.
  Calls begin_calls() const;
  /// Remembers the database and the version of the outcome. An error has the text of an error reply.
  Task<Result<OutcomePtr>> run(uint32_t group, const Calls& calls, bool writes);
  /// Records a command that no group runs in the audit log, and passes its outcome on.
  Status audit(std::string_view what, Status outcome) const;
  /// One request with its own reply.
  Task<Result<Bytes>> run_one(uint32_t group, Arguments request, bool writes);
  /// Errors, on the cluster's port: invalid_argument (MOVED).
  Task<Result<uint32_t>> find_group(uint32_t slot);
  /// Forgets the transaction and the watched keys.
  void end_transaction();
  void deliver(const proto::Message& message, std::optional<BytesView> pattern) override;
  void lose() override { link.close(); }

  Server& server;
  Link link;
  const uint64_t id;
  /// Its keys lie in slots: it has come to the cluster's port or to the sharded port.
  const bool is_cluster;
  /// On the sharded port: this node passes its commands on to all groups, and calls itself a standalone server.
  const bool is_proxied;
  const bool is_sentinel;
  const Instant connected_at;
  Instant active_at;
  std::string_view last_command = "NULL";
  std::string name, library, library_version;
  std::optional<Principal> user;
  resp::Protocol protocol = resp::Protocol::resp2;
  uint32_t database = 0;
  bool reads_stale = false;  // after READONLY
  bool is_closing = false;   // after its reply
  /// CLIENT REPLY.
  bool is_muted = false;
  uint32_t skipped_replies = 0;
  bool wants_only_snapshot = false;  // REPLCONF
  std::optional<TrackingOptions> tracking;

  std::optional<Transaction> transaction;
  std::vector<proto::Watched> watched;
  size_t watched_bytes = 0;
  /// On the cluster's port: of the watched keys and those of the transaction.
  std::optional<uint32_t> transaction_slot;

  /// By ChannelKind.
  std::array<std::set<Bytes>, 3> subscriptions;
  size_t subscription_bytes = 0;

  BlockedCommand* blocked = nullptr;
  /// For WAIT: the version of each group behind its last write there.
  std::map<uint32_t, uint64_t> written;

 private:
  Task<Result<OutcomePtr>> complete(uint32_t group, const Calls& calls, OutcomePtr outcome);
  Task<Status> take_first();
  Task<Status> run_local_or_sharded(const Command& command, const local::LocalCommand* local);
  const Command* find_on_port(const local::LocalCommand*& local) const;
  Status check_state(const Command& command) const;
  Status enqueue(const Command& command, Arguments arguments);
  Task<Status> run_batch(uint32_t group, const Command& first);
  bool joins_batch(BytesView request, uint32_t group, uint32_t& flags);
  Task<Status> run_proxied(const Command& first, std::span<const BytesView> keys);
  void fill_in_script(size_t request);
  bool add_to_proxy_batch(BytesView request, ProxyBatch& batch);
  Task<void> answer_blocked(uint32_t group, const proto::Block& block);
  void answer_with_error(BytesView text, size_t requests);
  /// Leaves the requests in the link.
  void send(Bytes&& replies, size_t requests, size_t failed, std::optional<Instant> since);
  void answer(Bytes&& replies, size_t requests, size_t failed, std::optional<Instant> since);

  std::unique_ptr<OneShot<void>> others_served_;  // see Precedence
  std::vector<BytesView> arguments_;              // of the first request
  std::vector<const Command*> commands_;          // of the requests that run
};

/// The error reply for an error of KeyGroups.
std::unexpected<Error> refusal_of(const Error& error, bool writes);
/// On the sharded port it says what to do, since clients there know nothing of slots.
std::unexpected<Error> crossed_slots(bool is_proxied);
/// The slot of all these keys, of which there is one at least. Errors: invalid_argument (CROSSSLOT).
Result<uint32_t> common_slot(std::span<const BytesView> keys, bool is_proxied = false);

}  // namespace asterism::keys
