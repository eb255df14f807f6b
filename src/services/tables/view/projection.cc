#include "services/tables/view/projection.h"

#include "engine/base/assert.h"
#include "engine/base/hash.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::tables {

namespace {

constexpr size_t view_key_bytes_max = 65'535;
using KeyValues = std::map<uint32_t, Bytes>;  // by column id

std::optional<KeyValues> values_of_key(const Table& table, const RowKey& key) {
  const auto parts = split_partition_key(key.partition, table.partition_key_size());
  if (!parts) return std::nullopt;
  KeyValues values;
  ByteReader clustering(key.clustering);
  for (const Column& column : table.columns) {
    if (column.kind == ColumnKind::partition_key) values[column.id] = (*parts)[column.position];
    if (column.kind != ColumnKind::clustering) continue;
    if (!decode_ordered(column.type, clustering, column.descending, values[column.id])) return std::nullopt;
  }
  return values;
}

std::optional<RowKey> key_of_values(const Table& table, const KeyValues& values) {
  RowKey key;
  std::vector<BytesView> parts;
  for (const Column& column : table.columns) {
    if (!column.is_key()) break;
    const Bytes& value = values.at(column.id);
    if (value.size() > view_key_bytes_max) return std::nullopt;
    if (column.kind == ColumnKind::partition_key)
      parts.push_back(value);
    else
      encode_ordered(column.type, value, column.descending, key.clustering);
  }
  key.partition = make_partition_key(parts);
  if (key.partition.empty() || std::max(key.partition.size(), key.clustering.size()) > view_key_bytes_max)
    return std::nullopt;
  key.token = murmur3_token(key.partition);
  return key;
}

bool passes(const ViewFilter& filter, const DataType& type, BytesView value) {
  using enum ViewFilter::Op;
  return std::ranges::any_of(filter.values, [&](const Bytes& wanted) {
    const int order = compare(type, value, wanted);
    if (order < 0) return filter.op == less || filter.op == less_equal;
    if (order > 0) return filter.op == greater || filter.op == greater_equal;
    return filter.op != less && filter.op != greater;
  });
}

}  // namespace

Mutation RowKey::mutation(const Table& table, const Row& row) const {
  Mutation made(table.number, token, partition);
  made.add_row(clustering, row);
  return made;
}

ReadCommand RowKey::read(const Table& table) const {
  ReadCommand command;
  command.table = table.number;
  command.token = token;
  command.partition_key = partition;
  command.slices.push_back({.from = clustering, .to = after_prefix(clustering)});
  command.whole_keys = true;
  return command;
}

Result<Row> with_deletions(const PartitionHead& head, BytesView clustering, BytesView stored) {
  Row row, deletion;
  if (stored.empty()) return row;
  TRY_STATUS(decode_row(stored, row));
  deletion.deletion = head.deletion_of(clustering);
  return deletion.empty() ? row : merge_rows(row, deletion);
}

Result<PartitionHead> head_of(const ReadResult::Partition& partition) {
  return partition.head.empty() ? PartitionHead() : decode_head(partition.head);
}

Projection::Projection(TablePtr base, TablePtr view)
    : base_(std::move(base)), view_(std::move(view)), definition_(definition_of(*base_, *view_)) {
  for (const Column& column : view_->columns)
    if (column.is_key() && !base_->find(column.id)->is_key()) added_to_key_ = &column;
}

std::vector<Projection> projections_of(const Schema& schema, uint32_t base, int64_t now_s) {
  std::vector<Projection> projections;
  if (const TablePtr table = schema.table(base))
    for (const View& view : table->views) projections.emplace_back(table, schema.table(view.number)).now_s = now_s;
  return projections;
}

/// Null if the column that the view adds to the key is null. An expired cell counts: the view's row expires with it.
const Cell* Projection::key_cell(const Row& row) const {
  const auto cell = std::ranges::find(row.cells, added_to_key_->id, &Cell::column);
  return cell == row.cells.end() || cell->kind == Cell::Kind::tombstone ? nullptr : &*cell;
}

std::optional<RowKey> Projection::view_key(const RowKey& base_key, const Row& row) const {
  std::optional<KeyValues> values = values_of_key(*base_, base_key);
  if (!values || row.empty()) return std::nullopt;
  if (added_to_key_ != nullptr) {
    const Cell* cell = key_cell(row);
    if (cell == nullptr) return std::nullopt;
    (*values)[cell->column] = cell->value;
  }
  for (const ViewFilter& filter : definition_.filters) {
    const Column& column = *base_->find(filter.column);
    if (filter.op != ViewFilter::Op::not_null && !passes(filter, column.type, values->at(column.id)))
      return std::nullopt;
  }
  return key_of_values(*view_, *values);
}

std::optional<RowKey> Projection::base_key(const RowKey& view_key) const {
  const std::optional<KeyValues> values = values_of_key(*view_, view_key);
  return values ? key_of_values(*base_, *values) : std::nullopt;
}

bool Projection::base_key_is_exact() const {
  using enum TypeKind;
  for (const Column& column : base_->columns)
    for (const TypeKind kind : {boolean, decimal, varint, float_, double_, tuple, udt})
      if (column.kind == ColumnKind::partition_key && column.type.mentions(kind)) return false;
  return true;
}

Row Projection::project(const Row& row) const {
  Row projected = row;
  const auto is_shown = [this](uint32_t id) {
    const Column* column = view_->find(id);
    return column != nullptr && !column->is_key();
  };
  if (added_to_key_ == nullptr) {
    // Cells that the view does not show keep its row alive as they do in the base table.
    std::erase_if(projected.cells, [this](const Cell& cell) { return base_->find(cell.column) == nullptr; });
    for (Cell& cell : projected.cells)
      if (!is_shown(cell.column)) cell.value = {};
    return projected;
  }
  const Cell* cell = key_cell(row);
  ASSERT(cell != nullptr);
  projected.needs_marker = projected.has_marker = true;
  projected.marker = *cell;
  projected.marker.value = {};
  std::erase_if(projected.cells, [&](const Cell& each) { return !is_shown(each.column); });
  std::erase_if(projected.collections, [&](const CollectionDeletion& each) { return !is_shown(each.column); });
  return projected;
}

/// With the cell's own timestamp: it hides this version, and no later one.
Cell Projection::deleted(Cell cell) const {
  cell.kind = Cell::Kind::tombstone;
  cell.ttl_s = 0;
  cell.local_s = now_s;
  cell.value = {};
  return cell;
}

Row Projection::without_marker(const Cell& marker) const {
  Row row;
  row.needs_marker = added_to_key_ != nullptr;
  row.has_marker = true;
  row.marker = deleted(marker);
  return row;
}

std::vector<Mutation> Projection::changes(const RowKey& base_key, const Row& before, const Row& after) const {
  std::vector<Mutation> mutations;
  const std::optional<RowKey> key = view_key(base_key, after);
  // A row can grow beyond the size of a mutation.
  if (Row row = key ? project(after) : Row(); !row.empty())
    for (const Row& part : split_row(std::move(row), Mutation::max_bytes / 4))
      mutations.push_back(key->mutation(*view_, part));
  // A row that has vanished was dropped with its shard, or purged.
  if (added_to_key_ == nullptr || after.empty()) return mutations;
  if (const std::optional<RowKey> old_key = view_key(base_key, before); old_key && old_key != key)
    mutations.push_back(old_key->mutation(*view_, without_marker(*key_cell(before))));
  return mutations;
}

Row Projection::surplus(const RowKey& key, const Row& of_view, const RowKey& base_key, const Row& row) const {
  const Row expected = view_key(base_key, row) == key ? project(row) : Row();
  Row deletions;
  if (of_view.has_marker && of_view.marker.is_live(now_s) && !expected.has_marker)
    deletions = without_marker(of_view.marker);
  // The cells must outlive the marker: the row may return to this key with them.
  if (of_view.needs_marker && !expected.has_marker) return deletions;
  for (const Cell& cell : of_view.cells) {
    const auto other = std::ranges::lower_bound(expected.cells, cell, before);
    const bool is_there = other != expected.cells.end() && same_place(*other, cell);
    if (cell.is_live(now_s) && !(is_there && other->kind != Cell::Kind::tombstone))
      deletions.cells.push_back(deleted(cell));
  }
  return deletions;
}

}  // namespace asterism::tables
