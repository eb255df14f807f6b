// A materialized view as the schema of its base table has it. Columns are named, because a restore changes their ids.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::tables {

struct ViewFilter {
  enum class Op : uint8_t { not_null = 0, equal = 1, in = 2, less = 3, less_equal = 4, greater = 5, greater_equal = 6 };
  std::string column;
  Op op = Op::not_null;
  std::vector<Bytes> values = {};  // none for not_null, any number for `in`, else one
};

struct View {
  std::string name;
  Bytes id;             // 16 bytes, a UUID
  uint32_t number = 0;  // as Table::number; assigned when it is applied
  std::vector<std::string> partition_key, clustering_key;
  std::vector<std::string> descending;
  std::vector<std::string> selected;  // empty: all columns, also those that are added later
  std::vector<ViewFilter> filters;
  std::map<std::string, std::string> options;
};

namespace pb {
class View;
}
void to_proto(const View& view, pb::View& out);
/// Checks nothing: see check_view().
View from_proto(const pb::View& in);

}  // namespace asterism::tables
