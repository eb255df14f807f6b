#include "services/streams/session/binding.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "services/streams/session/catalog_queries.h"
#include "services/streams/session/system_relations.h"

namespace asterism::streams::session {

namespace {

/// An estimate of the parser's tree, for each byte of text.
constexpr size_t syntax_bytes_per_byte = 24;

bool is_costly_text(std::string_view text) {
  static constexpr std::string_view costly_words[] = {"generate_series", "repeat", "pad",  "replace", "regexp", "~",
                                                      "factorial",       "pow",    "exp(", "ln(",     "log",    "^"};
  if (text.size() > small_text_bytes_max) return true;
  const std::string lower = folded(text);
  return std::ranges::any_of(costly_words, [&](std::string_view word) { return lower.contains(word); });
}

std::unexpected<SqlError> located_in(const Script& script, SqlError error) {
  const std::string_view before = std::string_view(script.text).substr(0, error.position);
  const auto characters = std::ranges::count_if(before, [](char c) { return (c & 0xC0) != 0x80; });
  error.position = script.is_translated ? 0 : characters + (error.position - before.size());
  return std::unexpected(std::move(error));
}

uint64_t memory_of_expressions(const std::vector<Expression>& expressions) {
  uint64_t bytes = 0;
  for (const Expression& expression : expressions) {
    bytes += sizeof(Expression) + memory_of_expressions(expression.arguments);
    if (const auto* text = std::get_if<std::string>(&expression.value)) bytes += text->size();
  }
  return bytes;
}

uint64_t memory_of_plan(const Plan& plan) {
  uint64_t bytes = 0;
  for (const Operator& each : plan.operators) {
    bytes += sizeof(Operator) + each.types.size();
    if (const auto* map = std::get_if<op::Map>(&each.does))
      bytes += memory_of_expressions(map->conditions) + memory_of_expressions(map->outputs);
    if (const auto* join = std::get_if<op::Join>(&each.does)) bytes += memory_of_expressions(join->conditions);
    if (const auto* values = std::get_if<op::Values>(&each.does))
      for (const Row& row : values->rows) bytes += memory_of(row);
  }
  return bytes;
}

uint64_t memory_of_reading(const statement::Select& select) { return memory_of_plan(select.query.plan); }
uint64_t memory_of_reading(const statement::Follow& follow) {
  return memory_of_expressions(follow.conditions) + memory_of_expressions(follow.outputs);
}

uint64_t memory_of_statement(const Statement& bound) {
  if (const auto* select = std::get_if<statement::Select>(&bound)) return memory_of_reading(*select);
  if (const auto* follow = std::get_if<statement::Follow>(&bound)) return memory_of_reading(*follow);
  if (const auto* write = std::get_if<statement::Write>(&bound)) return memory_of_plan(write->query.plan);
  if (const auto* declare = std::get_if<statement::Declare>(&bound))
    return std::visit([](const auto& rows) { return memory_of_reading(rows); }, declare->rows);
  const auto* create = std::get_if<statement::Create>(&bound);
  return create != nullptr && create->relation.plan != nullptr ? memory_of_plan(*create->relation.plan) : 0;
}

SqlStatus bind_to(const SessionCatalog& catalog, Binding& binding) {
  binding.facts.settings = binding.settings.get();
  TRY(binding.statement, streams::bind(*binding.syntax, catalog, binding.parameters, binding.facts));
  binding.bytes += memory_of_statement(binding.statement);
  binding.is_costly = binding.is_costly || binding.bytes > small_input_bytes_max;
  return {};
}

Task<SqlStatus> bind_once(Context& context, std::shared_ptr<Binding> binding) {
  auto job = [binding, catalog = SessionCatalog(context.database.relations())] { return bind_to(catalog, *binding); };
  if (!binding->is_costly) co_return job();
  co_return co_await compute(context, std::move(job));
}

}  // namespace

Task<SqlResult<std::shared_ptr<const Script>>> parse_script(Context& context, std::string text) {
  auto script = std::make_shared<Script>(context);
  CO_TRY_STATUS(hold(script->held, sizeof(Script) + text.size() * syntax_bytes_per_byte));
  std::optional<CatalogQuery> translated = translate_catalog_query(text);
  script->is_translated = translated.has_value();
  script->takes_oids = translated && translated->takes_oids;
  script->is_costly = is_costly_text(text);
  script->text = translated ? std::move(translated->text) : std::move(text);

  const auto statements = std::make_shared<std::vector<std::shared_ptr<const Syntax>>>();
  auto job = [statements, sql = script->text]() -> SqlStatus {
    TRY(*statements, parse_sql(sql));
    return {};
  };
  SqlStatus parsed;
  if (script->text.size() > small_text_bytes_max)
    parsed = co_await compute(context, std::move(job));
  else
    parsed = job();
  if (!parsed) co_return located_in(*script, parsed.error());
  script->statements = std::move(*statements);
  co_return std::move(script);
}

Task<SqlResult<std::shared_ptr<const Binding>>> bind_statement(Context& context, const Script& script,
                                                               Binding binding) {
  binding.bytes = binding.parameters.values ? memory_of(*binding.parameters.values) : 0;
  binding.is_costly = script.is_costly || binding.bytes > small_input_bytes_max;
  auto bound = std::make_shared<Binding>(binding);
  const std::shared_ptr<const Relations> known = context.database.relations();
  SqlStatus status = co_await bind_once(context, bound);
  if (!status) {
    const SqlStatus synced = co_await context.database.sync();
    if (!synced && status.error().state == sqlstate::undefined_table) co_return std::unexpected(synced.error());
    if (context.database.relations() != known) {
      bound = std::make_shared<Binding>(std::move(binding));
      status = co_await bind_once(context, bound);
    }
  }
  if (!status) co_return located_in(script, status.error());
  co_return std::move(bound);
}

}  // namespace asterism::streams::session
