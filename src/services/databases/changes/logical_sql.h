// The SQL of a copy by logical replication. Pure. `name` names the copy's slot, publication and subscription, and
// passes is_copy_name(), so it needs no quotes. Names that come from the source are quoted here.
#pragma once

#include <span>

#include "services/databases/protocol/messages.h"

namespace asterism::databases::logical {

inline constexpr std::string_view import_prefix = "asterism_import_", move_prefix = "asterism_move_";
/// The oldest PostgreSQL version whose pg_attribute marks generated columns.
inline constexpr uint64_t source_version_min = 12;
/// Tables with a replica identity are compared from the smallest on, up to this size in all.
inline constexpr uint64_t compared_bytes_max = 32 << 20;

std::string copy_name(std::string_view prefix, uint64_t id);
bool is_copy_name(std::string_view name, std::string_view prefix);

struct Table {
  std::string name;  // quoted, with its schema
  std::vector<std::string> columns{};
  uint64_t bytes = 0;
  bool has_identity = false;  // without a replica identity, only inserts and truncations are published
  bool forces_row_security = false;
};

struct Relations {
  std::vector<Table> tables;
  std::vector<std::string> sequences, filled_views;  // quoted, with their schemas

  /// Parses the answer to list_relations(). Errors: corrupt.
  static Result<Relations> parse(std::string_view answer);
  /// Returns all tables without a replica identity, whose UPDATEs and DELETEs are not sent, and the smallest others.
  std::vector<Table> tables_to_compare() const;
};

/// Parses an answer that is a JSON array of at least `count_min` strings. Errors: corrupt.
Result<TextRow> parse_texts(std::string_view answer, size_t count_min);

/// Settings to run before each statement below, so that both sides print values alike and no timeout ends a statement.
std::string session_settings(std::string_view name);

// Statements for the source.
/// These two queries return one line for each obstacle, with its remedy.
std::string server_obstacles();
std::string content_obstacles();
/// The fingerprint changes with any DDL, even DDL that was undone, but not with temporary tables, TRUNCATE or VACUUM.
std::string schema_fingerprint(bool with_roles);
std::string list_relations();
std::string publish(std::string_view name, std::span<const Table> tables);
std::string create_slot(std::string_view name);
/// Lets drop_slots() find the slots of the tables' first copies. `pattern`: the answer to SubscriptionStep::create.
std::string note_table_slots(std::string_view name, std::string_view pattern);
/// Queries the end of the WAL, and the position up to which the target has applied it. No row if the slot is gone.
std::string show_slot(std::string_view name);
/// The query returns a flushed WAL position after all earlier commits, including asynchronous ones.
std::string mark_position();
std::string count_writers();
std::string read_sequences(std::span<const std::string> sequences);
/// Ends the copy's other sessions, and drops its slots. The query returns the number of slots that are left.
std::string drop_slots(std::string_view name);
std::string unpublish(std::string_view name);

// Statements for the owner of the target's tables.
std::string analyze_tables();
/// The query returns one digest for each table. It also runs on the source.
std::string digest_tables(std::span<const Table> tables);
std::string digest_copied_tables(std::span<const Table> tables);
/// `values`: the answer to read_sequences().
std::string set_sequences(std::span<const std::string> sequences, const TextRow& values);
std::string refresh_views(std::span<const std::string> views);

// Statements for the target's superuser.
struct Subscription {
  std::string name;
  std::string source{};  // a connection string without a password
  /// Whether the subscription's commits wait for the group, so that it survives a failover.
  bool is_synchronous = true;
};
/// Each step may be repeated. `show` returns the fields of SubscriptionState. `drop` drops the subscriptions of all
/// copies in the database.
enum class SubscriptionStep : uint8_t { create, enable, show, drop };
std::string subscription_sql(SubscriptionStep step, const Subscription& subscription);
/// The query returns the name of a copy that subscribes in `database`, if any. It runs in any database of the instance.
std::string find_subscription(std::string_view database);

struct SubscriptionState {
  bool is_enabled = false, is_receiving = false;
  uint64_t tables = 0, ready_tables = 0, database_bytes = 0;
  std::string last_commit;  // the source's position of the last applied commit
  std::string server;       // the server's start time, which differs after a failover

  static Result<SubscriptionState> parse(std::string_view answer);
};

}  // namespace asterism::databases::logical
