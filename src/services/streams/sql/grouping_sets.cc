#include "services/streams/sql/grouping_sets.h"

namespace asterism::streams::sql {

namespace {

using GroupingSets = std::vector<GroupingSet>;

/// Each takes two operators, and a pass over the rows.
constexpr size_t grouping_sets_max = 256;

SqlStatus check_set_count(size_t count) {
  if (count <= grouping_sets_max) return {};
  return sql_error(sqlstate::statement_too_complex, "too many grouping sets present (maximum {})", grouping_sets_max);
}

/// The union of each left set with each right one.
SqlResult<GroupingSets> combined_sets(const GroupingSets& left, const GroupingSets& right) {
  TRY_STATUS(check_set_count(left.size() * right.size()));
  GroupingSets all;
  for (const GroupingSet& one : left)
    for (const GroupingSet& other : right) std::ranges::set_union(one, other, std::back_inserter(all.emplace_back()));
  return all;
}

SqlResult<GroupingSets> sets_of_item(const Node& item, const BindKey& bind_key);

SqlResult<GroupingSets> sets_of_list(const Node& list, const BindKey& bind_key) {
  GroupingSets all(1);
  for (const Node& item : list.items()) {
    TRY(const GroupingSets next, sets_of_item(item, bind_key));
    TRY(all, combined_sets(all, next));
  }
  return all;
}

SqlResult<GroupingSets> sets_of_item(const Node& item, const BindKey& bind_key) {
  if (item.kind() == "RowExpr") return sets_of_list(item["args"], bind_key);
  if (item.kind() != "GroupingSet") {
    TRY(const uint32_t key, bind_key(item));
    return GroupingSets(1, {key});
  }
  const std::string_view kind = item["kind"].text();
  GroupingSets all(kind == "GROUPING_SET_SETS" ? 0 : 1);
  for (const Node& element : item["content"].items()) {
    TRY(GroupingSets added, sets_of_item(element, bind_key));
    if (kind != "GROUPING_SET_SETS") {
      TRY(added, combined_sets(kind == "GROUPING_SET_CUBE" ? all : GroupingSets{all.back()}, added));
    }
    all.insert(all.end(), added.begin(), added.end());
    TRY_STATUS(check_set_count(all.size()));
  }
  return all;
}

}  // namespace

SqlResult<std::vector<GroupingSet>> bind_grouping_sets(const Node& select, const BindKey& bind_key) {
  TRY(GroupingSets sets, sets_of_list(select["groupClause"], bind_key));
  if (!select["groupDistinct"]) return sets;
  std::ranges::sort(sets);
  sets.erase(std::ranges::unique(sets).begin(), sets.end());
  return sets;
}

}  // namespace asterism::streams::sql
