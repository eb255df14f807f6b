// A session's statements that change relations and schemas, and the commit of a transaction that has such.
#include <fmt/ranges.h>

#include "services/streams/catalog/options.h"
#include "services/streams/catalog/section.h"
#include "services/streams/session/session.h"
#include "services/streams/session/table_writer.h"

namespace asterism::streams::session {

namespace {

std::string_view noun_of(Relation::Kind kind) {
  if (kind == Relation::Kind::materialized_view) return "MATERIALIZED VIEW";
  return kind == Relation::Kind::view ? "VIEW" : "TABLE";
}

std::string definition_tag(const Statement& bound) {
  if (const auto* create = std::get_if<statement::Create>(&bound))
    return fmt::format("CREATE {}", noun_of(create->relation.kind));
  if (const auto* alter = std::get_if<statement::Alter>(&bound))
    return fmt::format("ALTER {}", noun_of(alter->relation->kind));
  if (const auto* drop = std::get_if<statement::Drop>(&bound))
    return fmt::format("DROP {}", drop->of_schemas ? "SCHEMA" : noun_of(drop->kind));
  return "CREATE SCHEMA";
}

/// What a view has sent to its sink cannot be taken back, and no flow can fill a view with a column that it lacks.
bool needs_committed_catalog(const statement::Create* create, const Draft* draft) {
  if (create == nullptr || create->relation.kind != Relation::Kind::materialized_view) return false;
  return create->or_replace || names_sink(create->relation) || (draft != nullptr && draft->adds_columns());
}

void note_redefined(const Statement& done, const Schema& before, const Schema& after, std::set<RelationId>& redefined) {
  if (const auto* alter = std::get_if<statement::Alter>(&done)) redefined.insert(alter->relation->id);
  if (!std::holds_alternative<statement::Drop>(done)) return;
  for (const auto& [id, entry] : before.entries)
    if (after.find(id) == nullptr) redefined.insert(id);
}

std::unexpected<SqlError> half_committed(SqlError error, std::string_view done) {
  error.message = fmt::format("the transaction's changes of {} are committed, and its other changes may be not: {}",
                              done, error.message);
  error.state = sqlstate::statement_completion_unknown;
  return std::unexpected(std::move(error));
}

}  // namespace

bool Session::is_definition(const Statement& bound) {
  return std::holds_alternative<statement::Create>(bound) || std::holds_alternative<statement::Alter>(bound) ||
         std::holds_alternative<statement::Drop>(bound) || std::holds_alternative<statement::CreateSchema>(bound);
}

std::string Session::definition_act(const Statement& bound) {
  const std::string tag = definition_tag(bound);
  if (const auto* create = std::get_if<statement::Create>(&bound)) return tag + " " + create->relation.name;
  if (const auto* create = std::get_if<statement::CreateSchema>(&bound)) return tag + " " + create->name;
  if (const auto* drop = std::get_if<statement::Drop>(&bound))
    return fmt::format("{} {}{}", tag, fmt::join(drop->names, ", "), drop->cascade ? " CASCADE" : "");
  const auto& alter = std::get<statement::Alter>(bound);
  const bool is_renamed = alter.altered.name != alter.relation->name;
  return fmt::format("{} {}{}", tag, alter.relation->name, is_renamed ? " RENAME TO " + alter.altered.name : "");
}

Task<SqlStatus> Session::refresh(Portal& portal, const statement::Refresh& refresh) {
  const char* const tag = refresh.call != statement::Refresh::Call::none ? "CALL" : "REFRESH MATERIALIZED VIEW";
  CO_TRY_STATUS(check_may_write(tag));
  CO_TRY_STATUS(co_await context_.database.refresh(requester_, refresh));
  portal.tag = tag;
  co_return SqlStatus();
}

Task<SqlStatus> Session::define(Portal& portal, bool is_last) {
  const Statement& bound = portal.binding->statement;
  CO_TRY_STATUS(check_may_write(definition_tag(bound)));
  Transaction& open = transaction();
  const auto* create = std::get_if<statement::Create>(&bound);
  const bool has_rows = create != nullptr && create->rows;
  const bool is_alone = is_last && open.state == Transaction::State::implicit && !open.has_defined;
  const bool is_at_once =
      is_alone || !settings_.defers_ddl() || needs_committed_catalog(create, requester_.draft.get());
  if (is_at_once) CO_TRY_STATUS(co_await commit_draft());
  if ((!is_at_once || has_rows) && requester_.draft == nullptr) requester_.draft = context_.database.begin_draft();

  // A cancellation cannot take back a proposed change of the catalog. It may end the long wait for a view's rows.
  is_committing_ =
      requester_.draft == nullptr && (create == nullptr || create->relation.kind != Relation::Kind::materialized_view);
  const std::shared_ptr<const Schema> before = context_.database.schema(requester_);
  const bool existed = has_rows && before->find(create->relation.name) != nullptr;
  CO_TRY_STATUS(co_await change_definitions(bound));
  note_redefined(bound, *before, *context_.database.schema(requester_), open.redefined);
  portal.tag = definition_tag(bound);
  open.has_defined = true;
  if (requester_.draft == nullptr) {
    ++open.definitions_committed;
    co_return SqlStatus();
  }
  CO_TRY_STATUS(open.hold_draft(*requester_.draft));
  if (has_rows && !existed) CO_TRY_STATUS(co_await fill_new_table(portal, *create));
  if (is_at_once) CO_TRY_STATUS(co_await commit_draft());
  co_return SqlStatus();
}

Task<SqlStatus> Session::change_definitions(const Statement& bound) {
  Database& database = context_.database;
  if (const auto* create = std::get_if<statement::Create>(&bound)) {
    CO_TRY_STATUS(check_readable(create->rows ? create->rows->uses : create->uses));
    co_return co_await database.create(requester_, *create);
  }
  if (const auto* create = std::get_if<statement::CreateSchema>(&bound))
    co_return co_await database.create_schema(requester_, *create);
  if (const auto* alter = std::get_if<statement::Alter>(&bound)) {
    for (const std::string& notice : alter->notices) requester_.notify({sqlstate::notice, notice});
    co_return co_await database.alter(requester_, *alter);
  }
  co_return co_await database.drop(requester_, std::get<statement::Drop>(bound));
}

/// Nobody else sees the table before the commit, so its rows are written in parts, and can be of any number.
Task<SqlStatus> Session::fill_new_table(Portal& portal, const statement::Create& create) {
  const std::shared_ptr<const Schema> schema = context_.database.schema(requester_);
  const Entry* table = schema->find(create.relation.name);
  // IF NOT EXISTS has found the table that another transaction has created a moment ago.
  if (table == nullptr || !requester_.draft->has_created(table->relation->id)) co_return SqlStatus();
  CO_TRY(const auto source, co_await open_rows(portal, *create.rows));
  WriteBuffer part(context_);
  std::shared_ptr<iceberg::TableWrite> files;
  if (table->is_iceberg()) {
    CO_TRY(files, co_await context_.database.begin_iceberg_write(requester_, table->relation));
  }
  MemoryShare::Hold held(&context_.memory);
  TableWriter writer(context_, part, table->relation, {.write = files.get(), .held = &held});
  uint64_t count = 0;
  for (bool has_ended = false; !has_ended;) {
    CO_TRY(Rows rows, co_await source->next(rows_per_turn));
    for (Row& row : rows) {
      row.resize(table->relation->columns.size());  // for hidden columns
      CO_TRY_STATUS(writer.add(row));
    }
    CO_TRY_STATUS(co_await writer.pass_on());
    count += rows.size();
    has_ended = rows.empty();
    co_await yield_now();
    if (part.empty() || (!has_ended && part.row_bytes() < new_table_part_bytes)) continue;
    std::vector<TableChanges> changes = co_await part.take_all();
    part.clear();
    CO_TRY_STATUS(co_await context_.database.write(requester_, std::move(changes), deadline_));
  }
  if (files != nullptr) CO_TRY_STATUS(co_await files->commit());
  portal.tag = fmt::format("SELECT {}", count);
  co_return SqlStatus();
}

Task<SqlStatus> Session::commit_draft() {
  if (requester_.draft == nullptr) co_return SqlStatus();
  is_committing_ = true;
  CO_TRY_STATUS(co_await context_.database.commit_draft(requester_));
  requester_.draft.reset();
  ++transaction().definitions_committed;
  co_return SqlStatus();
}

/// Rows and definitions are two commits. The rows come first, so that nobody sees a new table without them, unless
/// they have columns that their flow does not know yet.
Task<SqlStatus> Session::commit_with_definitions() {
  const bool has_rows = transaction().has_rows();
  if (requester_.draft != nullptr && has_rows && requester_.draft->adds_columns()) {
    CO_TRY_STATUS(co_await commit_draft());
    const SqlStatus written = co_await write_changes();
    co_return written ? written : half_committed(written.error(), "relations");
  }
  if (requester_.draft != nullptr && has_rows) CO_TRY_STATUS(co_await context_.database.check_draft(requester_));
  CO_TRY_STATUS(co_await write_changes());
  const SqlStatus defined = co_await commit_draft();
  co_return defined || !has_rows ? defined : half_committed(defined.error(), "rows");
}

}  // namespace asterism::streams::session
