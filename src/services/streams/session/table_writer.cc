#include "services/streams/session/table_writer.h"

#include "engine/base/utf8.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::session {

namespace {

Bytes encoded_key(const Row& key) {
  Bytes bytes;
  for (const Value& value : key) append_key(value, bytes);
  return bytes;
}

}  // namespace

SqlStatus TableWriter::add(const Row& row) {
  ASSERT(row.size() == table_->columns.size());
  for (size_t i = 0; i < row.size(); ++i) {
    if (!table_->columns[i].not_null || !is_null(row[i])) continue;
    return sql_error(sqlstate::not_null_violation,
                     R"(null value in column "{}" of relation "{}" violates not-null constraint)",
                     table_->columns[i].name, table_->name);
  }
  if (iceberg_.write != nullptr) {
    iceberg_.write->add(row);
    return {};
  }
  TRY_STATUS(buffer_.change(table_, row, 1));
  if (table_->primary_key.empty()) return {};
  Row key;
  for (const uint32_t column : table_->primary_key) key.push_back(row[column]);
  append_row(key, added_keys_);
  ++added_count_;
  return hold(held_, added_keys_.size());
}

Task<SqlStatus> TableWriter::pass_on() {
  if (iceberg_.write == nullptr) co_return SqlStatus();
  CO_TRY_STATUS(co_await iceberg_.write->write_if_full());
  co_return hold(*iceberg_.held, iceberg_.write->memory_bytes());
}

Task<SqlStatus> TableWriter::check_keys(const Requester& requester, size_t& lookups_left) {
  const bool are_few = added_count_ <= statement_lookups_max;
  size_t count = 0;
  for (ByteReader in(added_keys_); !in.at_end();) {
    if (++count % rows_per_turn == 0) co_await yield_now();
    CO_TRY(const Row key, read_row(in));
    const WriteBuffer::KeyCounts counts = buffer_.count_key(table_->id, encoded_key(key));
    if (counts.added > 1) co_return duplicate(key);
    // Otherwise the row takes the place of the stored one.
    const bool is_new = counts.added == 1 && counts.removed == 0;
    if (!is_new || !are_few || lookups_left == 0) continue;
    --lookups_left;
    CO_TRY(const bool is_taken, co_await is_stored(requester, key));
    if (is_taken) co_return duplicate(key);
  }
  co_return SqlStatus();
}

Task<SqlResult<bool>> TableWriter::is_stored(const Requester& requester, const Row& key) {
  std::vector<Input> inputs;
  inputs.push_back({.relation = table_->id, .needed = std::vector<bool>(table_->columns.size(), true), .prefix = key});
  CO_TRY(const RowReaders readers, co_await context_.database.read(requester, std::move(inputs)));
  const Bytes wanted = encoded_key(key);
  while (true) {
    CO_TRY(const RowReader::Page page, co_await readers[0]->next());
    for (const Change& change : page.rows)
      if (primary_key_of(*table_, change.row) == wanted) co_return true;
    if (page.is_last) co_return false;
  }
}

std::unexpected<SqlError> TableWriter::duplicate(const Row& key) const {
  constexpr size_t shown_bytes_max = 200;
  std::string names, values;
  for (size_t i = 0; i < key.size(); ++i) {
    const Column& column = table_->columns[table_->primary_key[i]];
    names += (i > 0 ? ", " : "") + column.name;
    values += i > 0 ? ", " : "";
    if (!is_null(key[i])) append_text(column.type, key[i], values);
  }
  SqlError error(sqlstate::unique_violation,
                 fmt::format("duplicate key value violates unique constraint \"{}\"", key_name(*table_)));
  error.hint = fmt::format("Key ({})=({}) already exists.", names, cut_utf8(values, shown_bytes_max));
  return std::unexpected(std::move(error));
}

}  // namespace asterism::streams::session
