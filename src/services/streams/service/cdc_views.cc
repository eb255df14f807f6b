#include "services/streams/service/cdc_views.h"

#include "engine/base/hash.h"
#include "engine/base/retry.h"
#include "front/feeds/feeds.h"
#include "front/service/neighbours.h"
#include "services/streams/session/run_text.h"

namespace asterism::streams {

namespace {

constexpr std::string_view cdc_prefix = "cdc.", cdc_query = "SELECT _key, _row FROM ";

/// The topic's name, as far as a relation may have it.
std::string cdc_view_name(const std::string& topic) {
  constexpr size_t hash_digits = 8;
  if (topic.size() <= name_bytes_max) return topic;
  return fmt::format("{}{:08x}", topic.substr(0, name_bytes_max - hash_digits), static_cast<uint32_t>(xxh3(topic)));
}

}  // namespace

std::vector<std::string> CdcViews::statements_due() const {
  const Schema& schema = *flows_.catalog.schema();
  const Feeds::AllKnown tables = flows_.context.neighbours.table_feeds->known();
  std::vector<std::string> statements;
  std::set<std::string> wanted;
  for (const Feeds::Known& table : *tables) {
    if (!table.wants_cdc) continue;
    // The names of keyspaces and tables have only letters, digits and underscores.
    const std::string topic = fmt::format("{}{}.{}", cdc_prefix, table.name.place, table.name.name);
    const std::string& view = *wanted.insert(cdc_view_name(topic)).first;
    if (schema.find(view) == nullptr)
      statements.push_back(fmt::format(
          R"(CREATE MATERIALIZED VIEW "{}" WITH (topic = '{}', key = '_key', value = '_row') AS {}"{}"."{}")", view,
          topic, cdc_query, table.name.place, table.name.name));
  }
  for (auto each = schema.by_name.lower_bound(cdc_prefix);
       each != schema.by_name.end() && each->first.starts_with(cdc_prefix); ++each) {
    const Relation& view = *each->second;
    const bool is_kept = view.owner.empty() && view.definition.starts_with(cdc_query) && !view.name.contains('"');
    if (is_kept && !wanted.contains(view.name))
      statements.push_back(fmt::format(R"(DROP MATERIALIZED VIEW "{}")", view.name));
  }
  return statements;
}

Task<void> CdcViews::run() {
  constexpr Duration filling_patience = 2s, charge_look = 200ms;
  Member& member = flows_.context.member;
  const auto is_in_charge = [&] {
    return member.metadata.leader() == flows_.context.self && !backup_.has_open_restore();
  };
  for (Backoff pauses(100ms, 60s);;) {
    while (statements_due().empty()) {
      pauses.reset();
      co_await member.news.wait();
    }
    if (!is_in_charge()) {
      co_await sleep_for(charge_look);
      continue;
    }
    // A node that has just started knows only the past.
    const bool is_current = (co_await flows_.catalog.sync()).has_value();
    for (std::string& text : is_current&& is_in_charge() ? statements_due() : std::vector<std::string>()) {
      const session::Outcome outcome = co_await session::run_text(sessions_, {}, text, 0, filling_patience);
      if (outcome.error && outcome.error->state != sqlstate::query_canceled)
        flows_.context.log.warning("{} has failed: {}", text, outcome.error->message);
    }
    if (!statements_due().empty()) co_await sleep_for(pauses.next());
  }
}

}  // namespace asterism::streams
