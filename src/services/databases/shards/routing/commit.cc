#include "services/databases/shards/routing/commit.h"

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "engine/base/contains.h"
#include "services/databases/defects.h"

namespace asterism::databases::shards {

static constexpr std::string_view prepared_prefix = "asterism:";
/// Deferred checks run first, so that nothing waits for a lock while a part is prepared.
static constexpr const char* ask_for_id =
    "SET CONSTRAINTS ALL IMMEDIATE; SELECT pg_catalog.pg_current_xact_id_if_assigned()";
/// A part that a failover could drop must not count as prepared or decided.
static constexpr std::string_view be_durable = "SET LOCAL synchronous_commit = on";

std::string PreparedName::text() const {
  return fmt::format("{}{}:{}:{}", prepared_prefix, decider, transaction, nonce);
}

std::optional<PreparedName> PreparedName::parse(std::string_view text) {
  if (!text.starts_with(prepared_prefix)) return std::nullopt;
  std::string_view rest = text.substr(prepared_prefix.size());
  const auto take_number = [&] { return parse_unsigned(take_until(rest, ':')).value_or(0); };
  const PreparedName name{.decider = take_number(), .transaction = take_number(), .nonce = take_number()};
  if (name.text() != text || name.nonce > INT64_MAX) return std::nullopt;
  return name;
}

Commit::Commit(std::vector<size_t> shards, uint64_t nonce, const Defects& defects)
    : shards_(std::move(shards)), skips_prepare_(defects.has(defect::commit_unprepared)), name_{.nonce = nonce >> 1} {
  if (shards_.size() == 1) {
    name_.decider = shards_[0];
    decide();
    return;
  }
  for (const size_t shard : shards_) orders_.push_back({.shard = shard, .sql = ask_for_id});
}

void Commit::take(const std::vector<Answer>& answers) {
  ASSERT(answers.size() == orders_.size());
  if (step_ == Step::finish) return orders_.clear();
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i] && outcome_) outcome_ = fail(answers[i].error());
    if (step_ == Step::prepare && (answers[i] || !is_sql_error(answers[i].error())))
      prepared_.push_back(orders_[i].shard);
  }
  // Only the decider knows now whether it has committed. The resolvers ask it.
  const bool is_in_doubt = step_ == Step::decide && !outcome_ && !is_sql_error(outcome_.error());
  if (is_in_doubt) return orders_.clear();
  if (!outcome_ || step_ == Step::decide) return finish();
  if (step_ == Step::ask) return after_asking(answers);
  decide();
}

void Commit::after_asking(const std::vector<Answer>& answers) {
  name_.decider = shards_[0];
  for (size_t i = 0; i < shards_.size(); ++i) {
    const uint64_t id = parse_unsigned(*answers[i]).value_or(0);
    if (id == 0) continue;
    if (name_.transaction != 0) {
      followers_.push_back(shards_[i]);
      continue;
    }
    name_.decider = shards_[i];
    name_.transaction = id;
  }
  if (followers_.empty() || skips_prepare_) return decide();
  step_ = Step::prepare;
  orders_.clear();
  for (const size_t shard : followers_)
    orders_.push_back({.shard = shard, .sql = fmt::format("{}; PREPARE TRANSACTION '{}'", be_durable, name_.text())});
}

void Commit::decide() {
  step_ = Step::decide;
  const std::string sql =
      followers_.empty() ? "COMMIT" : fmt::format("{}; SELECT pg_shards.decide({}); COMMIT", be_durable, name_.nonce);
  orders_ = {{.shard = name_.decider, .sql = sql}};
}

void Commit::finish() {
  step_ = Step::finish;
  orders_.clear();
  const std::string verb = outcome_ ? "COMMIT" : "ROLLBACK";
  for (const size_t shard : shards_) {
    if (contains(prepared_, shard))
      orders_.push_back(
          {.shard = shard, .sql = fmt::format("{} PREPARED '{}'", verb, name_.text()), .ends_prepared = true});
    else if (!outcome_ || shard != name_.decider)
      orders_.push_back({.shard = shard, .sql = verb});
  }
}

}  // namespace asterism::databases::shards
