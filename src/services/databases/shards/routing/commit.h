// The steps by which a transaction commits on all its shards, or on none. Pure.
// See docs/internals/database-shards.md#commits.
#pragma once

#include "engine/base/defects.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

/// The name of a prepared transaction says whose commit decides it.
struct PreparedName {
  size_t decider = 0;        // the shard whose commit decides
  uint64_t transaction = 0;  // the transaction's id on that shard
  uint64_t nonce = 0;        // needed because a failover may reuse that id; below 2^63

  std::string text() const;
  static std::optional<PreparedName> parse(std::string_view text);
};

class Commit {
 public:
  struct Order {
    size_t shard = 0;
    std::string sql;
    /// Whether the order ends a prepared transaction, whose outcome is decided. If the session cannot run the order,
    /// the node's superuser must.
    bool ends_prepared = false;
  };
  /// The last value that an order has returned. Errors: an SQL error; any other means that the shard's session ended.
  using Answer = Result<std::string>;

  /// `shards`: the shards on which the transaction has begun. The first of them that has written decides.
  Commit(std::vector<size_t> shards, uint64_t nonce, const Defects& defects = {});

  /// Returns the orders to run next, in parallel. Empty once the commit has ended.
  const std::vector<Order>& orders() const { return orders_; }
  /// Advances the commit, given one answer for each order.
  void take(const std::vector<Answer>& answers);
  /// Valid once the commit has ended. An SQL error means a rollback; after another error the outcome may be unknown.
  const Status& outcome() const { return outcome_; }

 private:
  enum class Step : uint8_t { ask, prepare, decide, finish };

  void after_asking(const std::vector<Answer>& answers);
  void decide();
  void finish();

  const std::vector<size_t> shards_;
  const bool skips_prepare_;
  Step step_ = Step::ask;
  PreparedName name_;
  std::vector<size_t> followers_;  // the shards that have written, except the decider
  std::vector<size_t> prepared_;   // the followers that may have prepared
  std::vector<Order> orders_;
  Status outcome_;
};

}  // namespace asterism::databases::shards
