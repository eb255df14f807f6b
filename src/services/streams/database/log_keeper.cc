#include "services/streams/database/log_keeper.h"

#include "engine/runtime/timeout.h"
#include "services/streams/defects.h"
#include "services/streams/flow/log_progress.h"
#include "services/streams/flow/progress.h"
#include "services/streams/source/outside.h"

namespace asterism::streams {

namespace {

/// A view that is dropped and created again within a round finds its database's slot, so no standby restarts.
constexpr Duration log_keeping_round = 5s;
/// Giving a log up decodes it. The pause after that is so many times as long.
constexpr int log_keeping_pause_factor = 10;
/// A database may have been renamed.
constexpr Duration log_sweep_pause = 60s;
constexpr Duration log_report_limit = 2s, log_release_limit = 120s, copies_patience = 600s;

std::set<std::string> followed_databases(const Schema& schema) {
  std::set<std::string> databases;
  for (const auto& [store, view] : schema.by_store) {
    if (view->is_table()) continue;
    for (const Input& input : view->relation->plan->inputs)
      if (const Entry& source = *schema.find(input.relation); source.reads_log())
        databases.insert(source.definition.source().outside().place());
  }
  return databases;
}

ChangeLogs::ShardNeeds needs_in_shards(const proto::InputProgress& input) {
  ChangeLogs::ShardNeeds needs;
  for (size_t shard = 0; shard < shards_begun(input.log()); ++shard) {
    const proto::LogProgress& log = in_shard(input.log(), shard);
    needs.push_back({.origin = log.origin(), .position = log.position(), .is_stalled = !input.fault().empty()});
  }
  return needs;
}

}  // namespace

void LogKeeper::start() {
  if (ChangeLogs* logs = change_logs_of(flows_.context)) tasks_.spawn(run(*logs));
}

Task<void> LogKeeper::run(ChangeLogs& logs) {
  Member& member = flows_.context.member;
  std::optional<std::set<std::string>> swept_for;
  Instant swept_at = tasks_.executor().now();
  for (Duration pause = log_keeping_round;; co_await sleep_for(pause)) {
    const auto is_idle = [&] {
      const Schema& schema = *flows_.catalog.schema();
      return schema.version == 0 || (swept_for && swept_for->empty() && followed_databases(schema).empty());
    };
    while (is_idle()) co_await member.news.wait();
    const Instant began = tasks_.executor().now();
    pause = log_keeping_round;
    if (member.metadata.leader() != flows_.context.self) {
      swept_for.reset();
      continue;
    }
    co_await release_all(logs);
    pause =
        std::clamp(log_keeping_pause_factor * (tasks_.executor().now() - began), log_keeping_round, log_sweep_pause);
    const std::set<std::string> followed = followed_databases(*flows_.catalog.schema());
    if (swept_for == followed && began - swept_at < log_sweep_pause) continue;
    swept_for.reset();
    if (co_await drop_unread(logs)) swept_for = followed;
    swept_at = began;
    // A first view could come and go within the pause, and leave its slot for good.
    if (swept_for && swept_for->empty()) pause = 0s;
  }
}

/// The copy of a view, or a restored one, has its position before the catalog has the view.
bool LogKeeper::awaits_copies(const Schema& schema) {
  if (schema.reserved_first == schema.reserved_end) return false;
  if (std::exchange(reservation_, schema.reserved_first) != schema.reserved_first)
    reserved_at_ = tasks_.executor().now();
  return tasks_.executor().now() - reserved_at_ < copies_patience;
}

Task<void> LogKeeper::release_all(ChangeLogs& logs) {
  for (const std::string& database : followed_databases(*flows_.catalog.schema())) {
    const std::shared_ptr<const Schema> schema = flows_.catalog.schema();
    SqlResult<Needs> needs = co_await needs_of(*schema, database);
    // Another view may have begun to read meanwhile.
    if (!needs || !co_await flows_.catalog.sync() || flows_.catalog.schema()->version != schema->version) continue;
    if (awaits_copies(*schema)) co_return;
    if (flows_.context.defects.has(defect::release_unread_log)) needs->clear();
    // The views of a database that does not answer say so themselves.
    (void)co_await with_timeout(log_release_limit, logs.release(database, std::move(*needs)));
  }
}

Task<SqlResult<LogKeeper::Needs>> LogKeeper::needs_of(const Schema& schema, const std::string& database) {
  const auto reads_it = [&](const Input& input) {
    const Entry& source = *schema.find(input.relation);
    return source.reads_log() && source.definition.source().outside().place() == database;
  };
  Needs needs;
  for (uint32_t flow = 0; flow < flow_count; ++flow) {
    proto::Request::Report question;
    for (const Entry* view : views_of(schema, flow))
      if (std::ranges::any_of(view->relation->plan->inputs, reads_it)) question.add_stores(view->definition.store());
    if (question.stores().empty()) continue;
    CO_TRY(const proto::Reply reply, co_await client_.report(flow, question, log_report_limit));
    for (int i = 0; i < reply.stores_size(); ++i) {
      const proto::Progress& progress = reply.stores(i).progress();
      const std::vector<Input>& inputs = schema.by_store.at(question.stores(i))->relation->plan->inputs;
      for (int number = 0; std::cmp_less(number, inputs.size()) && progress.failure().empty(); ++number) {
        if (!reads_it(inputs[static_cast<size_t>(number)])) continue;
        const proto::InputProgress input =
            number < progress.inputs_size() ? progress.inputs(number) : proto::InputProgress();
        needs.push_back(needs_in_shards(input));
      }
    }
  }
  co_return needs;
}

Task<Status> LogKeeper::drop_unread(ChangeLogs& logs) {
  CO_TRY(const std::vector<std::string> kept, co_await logs.kept_logs());
  CO_TRY_STATUS(co_await flows_.catalog.sync());
  bool has_dropped = false;
  for (const std::string& database : kept) {
    if (followed_databases(*flows_.catalog.schema()).contains(database)) continue;
    CO_TRY_STATUS(co_await logs.drop_log(database));
    has_dropped = true;
  }
  // A log that was still being read has stayed.
  if (has_dropped) co_return fail(ErrorCode::unavailable, "the logs are to be listed again");
  co_return Status();
}

}  // namespace asterism::streams
