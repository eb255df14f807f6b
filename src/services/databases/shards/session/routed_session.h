// A client's session with a sharded database. It speaks PostgreSQL's protocol, and runs one statement at a time.
#pragma once

#include "services/databases/shards/session/session_control.h"

namespace asterism::databases::shards {

class RoutedSession {
 public:
  /// The limits on the prepared statements and portals together.
  static constexpr size_t kept_max = 20'000, kept_bytes_max = 128 << 20;

  RoutedSession(std::shared_ptr<ShardedDatabase> database, const Sessions::Client& client, bool is_for_replicas);

  /// Serves the client, with the contract of Sessions::relay().
  Task<Status> serve(Sessions::Client& client);

  SessionShards& shards() { return shards_; }
  Gathering& gathering() { return gathering_; }
  /// Returns when the current request began, or none if the session is idle.
  std::optional<Instant> busy_since() const { return busy_since_; }
  /// Cancels the session's statement, which fails with deadlock_detected.
  Task<void> end_deadlock();

 private:
  struct Portal {
    std::shared_ptr<PreparedStatement> prepared;
    Bytes bind;  // the Bind message's body
    size_t kept_bytes = 0;
    std::string name_on_server{};       // set if the portal may be suspended
    std::optional<RowSource> source{};  // set once such a portal has run
    std::optional<std::string> tag{};   // set once the portal has run
  };

  Task<Status> introduce_user();
  Task<Status> serve_requests();
  Task<Result<wire::Message>> await_request();
  Task<Status> handle(char type, Bytes body);
  Task<Status> report(Error error);
  Task<Status> end_request();
  Task<Result<std::vector<Statement>>> parse_text(std::string_view text);
  Task<Status> query(BytesView body);
  Task<Status> parse(BytesView body);
  Status bind(Bytes body);
  size_t describer_of(const PreparedStatement& prepared) const;
  Task<Status> describe(BytesView body);
  Task<Status> execute(BytesView body);
  Task<Result<Outcome>> run(const Call& call);
  Status close(BytesView body);
  void close_statement(std::string_view name);
  void close_portal(std::string_view name);
  void close_portals();
  Status make_room(size_t bytes);
  void complete(const Outcome& outcome);
  bool has_client_left() const;
  bool has_had_its_turn();

  const std::shared_ptr<ShardedDatabase> database_;
  const std::string user_;
  WaitQueue arrived_;
  MessagePipe client_;
  SessionShards shards_;
  Gathering gathering_{shards_, arrived_};
  Execution execution_{shards_, gathering_, client_};
  SessionControl control_{shards_, execution_, client_};
  std::map<std::string, std::shared_ptr<PreparedStatement>, std::less<>> statements_;
  std::map<std::string, Portal, std::less<>> portals_;
  size_t kept_bytes_ = 0;
  uint64_t last_id_ = 0;           // the last id given to a statement or portal on the servers
  bool describes_next_ = false;    // the next request is the Execute of a portal that is to be described
  bool skips_until_sync_ = false;  // after an error
  bool is_deadlocked_ = false;
  uint64_t steps_ = 0;  // counts requests and statements
  std::optional<Instant> busy_since_;
};

}  // namespace asterism::databases::shards
