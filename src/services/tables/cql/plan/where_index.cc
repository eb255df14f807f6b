#include "services/tables/cql/plan/where_index.h"

#include <set>

#include "services/tables/replica/index_terms.h"

namespace asterism::cql {

using tables::Index;
using tables::IndexLookup;
using tables::IndexTarget;

namespace {

/// Each may cost a request to every node for each page.
constexpr size_t max_lookups = 4;

bool sai_has_ranges(const DataType& type) {
  const TypeKind kind = type.kind();
  return !is_text(kind) && kind != TypeKind::boolean && kind != TypeKind::uuid && type.arguments().empty();
}

/// The place of the indexed column among the restricted ones; their number if it is not among them.
size_t place_of_indexed(const Index& index, const Restriction& restriction) {
  const auto found = std::ranges::find(restriction.columns, index.column, &Column::name);
  return static_cast<size_t>(found - restriction.columns.begin());
}

bool index_serves(const Index& index, const Restriction& restriction) {
  if (restriction.target == Relation::Target::token) return false;
  if (place_of_indexed(index, restriction) == restriction.columns.size()) return false;
  if (index.is_sai() && restriction.columns[place_of_indexed(index, restriction)]->type.is_vector()) return false;
  if (restriction.key) return index.target == IndexTarget::entries;
  if (restriction.op == Operator::contains) return index.target == IndexTarget::values;
  if (restriction.op == Operator::contains_key) return index.target == IndexTarget::keys;
  if (restriction.op == Operator::equal) return true;
  return restriction.is_slice() && restriction.columns.size() == 1 && index.is_sai() &&
         sai_has_ranges(restriction.column().type);
}

IndexLookup lookup_of(const Table& table, const BoundFilter& filter) {
  const Restriction& restriction = *filter.condition;
  const tables::TermMaker maker(table, *restriction.index);
  const BytesView value = filter.alternatives.at(0).at(place_of_indexed(*restriction.index, restriction));
  const Bytes term = maker.term_of(value, filter.key.value_or(BytesView()));
  IndexLookup lookup{.index = maker.id(), .from = term, .to = after_prefix(term)};
  if (!restriction.is_slice()) return lookup;
  // A term that was cut also stands for values on either side of the bound.
  const bool exact = term.size() < tables::max_term_bytes;
  if (exact && restriction.op == Operator::greater) lookup.from = lookup.to;
  if (exact && restriction.op == Operator::less) lookup.to = term;
  if (restriction.is_lower())
    lookup.to = tables::terms_end;
  else
    lookup.from = tables::terms_begin;
  return lookup;
}

/// The restrictions that Cassandra checks row by row. It does so with all clustering restrictions or with none.
std::vector<const Restriction*> checked_by_row(const WherePlan& where) {
  const auto on_clustering = [](const Restriction& each) { return each.column().kind == ColumnKind::clustering; };
  const auto needs_row = [&](const Restriction& each) {
    return each.column().kind == ColumnKind::partition_key || (on_clustering(each) && each.index != nullptr);
  };
  const bool with_clustering = !where.clustering_is_prefix || where.partitions == WherePlan::Partitions::all ||
                               std::ranges::any_of(where.filters, needs_row);
  std::vector<const Restriction*> checked;
  for (const auto* restrictions : {&where.filters, &where.clustering})
    for (const Restriction& each : *restrictions)
      if (with_clustering || !on_clustering(each)) checked.push_back(&each);
  return checked;
}

}  // namespace

const Index* index_for(const Table& table, const Restriction& restriction) {
  const Index* found = nullptr;
  for (const Index& index : table.indexes)
    if (index_serves(index, restriction) && (found == nullptr || !index.is_sai())) found = &index;
  return found;
}

bool indexes_serve_all(const WherePlan& where) {
  const std::vector<const Restriction*> checked = checked_by_row(where);
  const auto has_one_index = [](const Restriction& each) { return each.index != nullptr && each.columns.size() == 1; };
  if (checked.size() == 1 && has_one_index(*checked.front())) return true;
  // One served restriction on a map is enough for all on that map.
  std::set<std::string_view> served;
  for (const Restriction* restriction : checked)
    for (const Index& index : where.table->indexes)
      if (index.is_sai() && index_serves(index, *restriction)) served.insert(index.column);
  for (const Restriction* restriction : checked)
    for (const Column* column : restriction->columns)
      if (!served.contains(column->name)) return false;
  return true;
}

std::vector<IndexLookup> index_lookups(const Table& table, std::span<const BoundFilter> filters) {
  std::vector<IndexLookup> lookups, ranges;
  for (const BoundFilter& filter : filters) {
    if (filter.condition->index == nullptr) continue;
    IndexLookup lookup = lookup_of(table, filter);
    const auto other_bound = std::ranges::find(ranges, lookup.index, &IndexLookup::index);
    if (!filter.condition->is_slice()) {
      lookups.push_back(std::move(lookup));
    } else if (other_bound == ranges.end()) {
      ranges.push_back(std::move(lookup));
    } else {
      other_bound->from = std::max(other_bound->from, lookup.from);
      other_bound->to = std::min(other_bound->to, lookup.to);
    }
  }
  std::ranges::move(ranges, std::back_inserter(lookups));
  if (lookups.size() > max_lookups) lookups.resize(max_lookups);
  return lookups;
}

}  // namespace asterism::cql
