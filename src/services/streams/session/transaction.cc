#include "services/streams/session/transaction.h"

namespace asterism::streams::session {

namespace {

/// An estimate, with a copy of the settings.
constexpr size_t savepoint_bytes = 8 << 10;

}  // namespace

SqlStatus Transaction::add_savepoint(const std::string& name, const std::shared_ptr<Draft>& draft) {
  if (iceberg_changes != nullptr)
    return sql_error(sqlstate::feature_not_supported, "a transaction that changes an Iceberg table has no savepoints");
  if (savepoints_.size() >= savepoints_max)
    return sql_error(sqlstate::program_limit_exceeded, "a transaction has at most {} savepoints", savepoints_max);
  TRY_STATUS(hold(held_, (savepoints_.size() + 1) * savepoint_bytes));
  savepoints_.push_back({.name = name,
                         .mark = changes.mark(),
                         .definitions_committed = definitions_committed,
                         .draft = draft,
                         .draft_mark = draft != nullptr ? draft->mark() : 0,
                         .settings = settings_});
  return {};
}

SqlStatus Transaction::release_savepoint(const std::string& name) {
  TRY(const size_t place, find_savepoint(name));
  keep_savepoints(place);
  return {};
}

SqlResult<bool> Transaction::roll_back_to(const std::string& name, std::shared_ptr<Draft>& draft) {
  TRY(const size_t place, find_savepoint(name));
  keep_savepoints(place + 1);
  const Savepoint& savepoint = savepoints_.back();
  changes.undo_to(savepoint.mark);
  draft = savepoint.draft.lock();
  if (draft != nullptr) draft->undo_to(savepoint.draft_mark);
  settings_ = savepoint.settings;
  state = State::block;
  return definitions_committed > savepoint.definitions_committed;
}

SqlResult<size_t> Transaction::find_savepoint(const std::string& name) const {
  for (size_t count = savepoints_.size(); count > 0; --count)
    if (savepoints_[count - 1].name == name) return count - 1;
  return sql_error(sqlstate::invalid_savepoint_specification, "savepoint \"{}\" does not exist", name);
}

void Transaction::keep_savepoints(size_t count) {
  while (savepoints_.size() > count) savepoints_.pop_back();
  held_.set(count * savepoint_bytes);
  if (count == 0) changes.forget_marks();
}

}  // namespace asterism::streams::session
