// What the model's shard holds. Its database is a list of effects, and a commit appends some.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/databases/shards/routing/shard_map.h"

namespace asterism::databases::model {

/// The database has one distributed table, in which each account has numbers.
inline constexpr const char* sharded_database = "bank";

/// A verb and its arguments, none of which has a comma or a space.
using Effect = std::vector<std::string>;
std::string effects_text(const std::vector<Effect>& effects);

/// Views see the accounts as the table `numbers`, which has this value for each number of an account.
inline constexpr uint64_t accounts_max = 100;
inline uint64_t followed_value(uint64_t account, uint64_t number) { return number * accounts_max + account; }
/// Returns test_decoding's lines for one commit's effects. `earlier`: all effects of the database, for COMMIT PREPARED.
std::vector<std::string> decoded_effects(std::string_view effects, std::string_view earlier);

struct ShardData {
  /// An account, and a number.
  using Row = std::pair<std::string, std::string>;
  struct Split {
    uint64_t attempt = 0;
    std::string stage = "idle";
  };

  uint64_t modulus = 0, remainder = 0, count = 0;  // 0: the schema is not installed
  shards::ShardMap map;
  std::set<Row> rows, split_log;
  bool captures = false;
  std::map<std::string, Split> splits;                  // by id
  std::vector<std::string> decisions;                   // the decisions' nonces; empty where one was deleted
  std::map<std::string, std::vector<Effect>> prepared;  // by name; with an effect `lock` for each lock

  bool owns(const std::string& account) const;
  /// Whether a split gives the account to the new shard.
  bool moves(const std::string& account) const;
  /// Applies the effects that are new in `text`, which has all effects of the database.
  void catch_up(const std::string& text);

 private:
  void apply(const Effect& effect);

  std::string applied_;
};

/// An open transaction, with its effects so far.
struct ShardTransaction {
  uint64_t id = 0;  // 0 until it has written
  std::vector<Effect> effects{};
};

/// A server's in-memory state of its shard.
struct ShardMemory {
  ShardData data;
  std::vector<const ShardTransaction*> transactions;
  uint64_t last_id = 0;  // as after a failover, the next server gives the same ids out again
};

}  // namespace asterism::databases::model
