#include "services/tables/cql/system_rows.h"

#include "engine/base/assert.h"
#include "engine/base/work.h"
#include "services/tables/language/literal.h"

namespace asterism::cql {

namespace {

class FunctionTable final : public VirtualTable {
 public:
  FunctionTable(tables::TablePtr table, MakeRows make_rows)
      : VirtualTable(std::move(table)), make_rows_(std::move(make_rows)) {}
  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command, const QueryOptions&) const override {
    return finished(tables::Served<tables::ReadPage>(read_virtual(*table_, make_rows_(*table_), command)));
  }

 private:
  MakeRows make_rows_;
};

}  // namespace

RowMaker& RowMaker::raw(std::string_view column, Bytes value) {
  const tables::Column* found = table_.find(column);
  ASSERT(found != nullptr);
  spend_work(1);
  row_[static_cast<size_t>(found - table_.columns.data())] = std::move(value);
  return *this;
}

RowMaker& RowMaker::text_set(std::string_view column, const std::set<std::string>& values) {
  return raw(column, join_collection(TypeKind::set, std::vector<MaybeView>(values.begin(), values.end())));
}

RowMaker& RowMaker::option(std::string_view column, std::string_view text) {
  const tables::Column* found = table_.find(column);
  ASSERT(found != nullptr);
  Result<Bytes> value = tables::from_text(found->type, text);
  return value ? raw(column, std::move(*value)) : *this;
}

std::unique_ptr<VirtualTable> function_table(std::string keyspace, std::string name, std::vector<std::string> columns,
                                             MakeRows make_rows) {
  return std::make_unique<FunctionTable>(declare_table(std::move(keyspace), std::move(name), columns),
                                         std::move(make_rows));
}

bool is_system_keyspace(std::string_view keyspace) {
  return keyspace == "system" || keyspace == "system_schema" || keyspace == "system_traces";
}

}  // namespace asterism::cql
