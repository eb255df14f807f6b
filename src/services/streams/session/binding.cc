#include "services/streams/session/binding.h"

#include <algorithm>

#include "engine/base/utf8.h"
#include "services/streams/session/asyncpg_queries.h"
#include "services/streams/session/session_catalog.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams::session {

namespace {

/// An estimate of the parser's tree, for each byte of text.
constexpr size_t syntax_bytes_per_byte = 24;

std::unexpected<SqlError> located_in(const Script& script, SqlError error) {
  const std::string_view before = std::string_view(*script.text).substr(0, error.position);
  error.position = count_characters(before) + (error.position - before.size());
  return std::unexpected(std::move(error));
}

uint64_t memory_of_reading(const statement::Select& select) { return memory_of_plan(select.query.plan); }
uint64_t memory_of_reading(const statement::Follow& follow) {
  return memory_of_expressions(follow.conditions) + memory_of_expressions(follow.outputs);
}

uint64_t memory_of_statement(const Statement& bound) {
  if (const auto* select = std::get_if<statement::Select>(&bound)) return memory_of_reading(*select);
  if (const auto* explain = std::get_if<statement::Explain>(&bound); explain != nullptr && explain->analyzed)
    return memory_of_plan(explain->analyzed->plan);
  if (const auto* follow = std::get_if<statement::Follow>(&bound)) return memory_of_reading(*follow);
  if (const auto* write = std::get_if<statement::Write>(&bound)) return memory_of_plan(write->query.plan);
  if (const auto* declare = std::get_if<statement::Declare>(&bound))
    return std::visit([](const auto& rows) { return memory_of_reading(rows); }, declare->rows);
  const auto* create = std::get_if<statement::Create>(&bound);
  if (create != nullptr && create->rows) return memory_of_plan(create->rows->plan);
  return create != nullptr && create->relation.plan != nullptr ? memory_of_plan(*create->relation.plan) : 0;
}

SqlStatus bind_to(const SessionCatalog& catalog, Binding& binding) {
  binding.facts.settings = binding.settings.get();
  binding.schema = catalog.schema();
  TRY(binding.statement, streams::bind(*binding.syntax, catalog, binding.parameters, binding.facts));
  binding.bytes += memory_of_statement(binding.statement);
  return {};
}

/// Each attempt has its own copy of `wanted`, because binding changes the types of the parameters.
Task<SqlResult<std::shared_ptr<Binding>>> bind_once(Context& context, SessionCatalog catalog, const Binding& wanted,
                                                    bool is_small) {
  if (is_small) {
    auto bound = std::make_shared<Binding>(wanted);
    if (const std::optional<SqlStatus> status = co_await try_on_core([&] { return bind_to(catalog, *bound); })) {
      CO_TRY_STATUS(SqlStatus(*status));
      co_return bound;
    }
  }
  auto bound = std::make_shared<Binding>(wanted);
  auto job = [bound, catalog] { return bind_to(catalog, *bound); };
  CO_TRY_STATUS(co_await compute(context, std::move(job)));
  co_return bound;
}

}  // namespace

Script::~Script() {
  if (held.bytes() > freed_on_core_bytes_max)
    release_off_core(context, std::make_shared<decltype(statements)>(std::move(statements)));
}

Task<SqlResult<std::shared_ptr<const Script>>> parse_script(Context& context, std::string text) {
  auto script = std::make_shared<Script>(context);
  CO_TRY_STATUS(hold(script->held, sizeof(Script) + text.size() * syntax_bytes_per_byte));
  std::optional<AsyncpgQuery> replaced = replace_asyncpg_query(text);
  script->takes_oids = replaced && replaced->takes_oids;
  script->text = std::make_shared<const std::string>(std::move(replaced ? replaced->text : text));

  const auto statements = std::make_shared<std::vector<std::shared_ptr<const Syntax>>>();
  auto job = [statements, sql = script->text]() -> SqlStatus {
    TRY(auto trees, parse_sql(*sql));
    TRY_STATUS(charge_work(0));  // a tree that nobody awaits is freed here, and not on the core
    *statements = std::move(trees);
    return {};
  };
  SqlStatus parsed;
  if (script->text->size() > small_text_bytes_max)
    parsed = co_await compute(context, std::move(job));
  else
    parsed = job();
  if (!parsed) co_return located_in(*script, parsed.error());
  script->statements = std::move(*statements);
  co_return std::move(script);
}

Task<SqlResult<std::shared_ptr<const Binding>>> bind_statement(Context& context, const Requester& requester,
                                                               const Script& script, Binding binding) {
  binding.bytes = binding.parameters.values ? memory_of(*binding.parameters.values) : 0;
  const bool is_small = script.text->size() <= small_text_bytes_max && binding.bytes <= small_input_bytes_max;
  const SessionCatalog known(context.database, requester, binding);
  SqlResult<std::shared_ptr<Binding>> bound = co_await bind_once(context, known, binding, is_small);
  if (!bound) {
    const SqlStatus synced = co_await context.database.sync();
    if (!synced && bound.error().state == sqlstate::undefined_table) co_return std::unexpected(synced.error());
    const SessionCatalog latest(context.database, requester, binding);
    if (!latest.has_same_relations(known)) bound = co_await bind_once(context, latest, binding, is_small);
  }
  if (!bound) co_return located_in(script, bound.error());
  co_return std::move(*bound);
}

void release_binding(const Script& script, std::shared_ptr<const Binding> binding) {
  // A binding shares its script's syntax tree.
  if (binding->bytes + script.held.bytes() > freed_on_core_bytes_max)
    release_off_core(script.context, std::move(binding));
}

}  // namespace asterism::streams::session
