#include "services/tables/replica/index_terms.h"

namespace asterism::tables {

namespace {

/// INT64_MIN for a tombstone.
int64_t expiry_of(const Cell& cell) {
  if (cell.kind == Cell::Kind::tombstone) return INT64_MIN;
  return cell.kind == Cell::Kind::expiring ? cell.local_s : INT64_MAX;
}

/// Adds each user-defined type after those that it contains.
void collect_definitions(const DataType& type, std::vector<TypeDefinition>& found) {
  if (type.is_user_type() && std::ranges::count(found, type.names().name, &TypeDefinition::name) > 0) return;
  for (const DataType& argument : type.arguments()) collect_definitions(argument, found);
  if (type.is_user_type()) found.push_back(definition_of(type));
}

void encode_standalone_type(const DataType& type, ByteWriter& out) {
  std::vector<TypeDefinition> definitions;
  collect_definitions(type, definitions);
  out.varint(definitions.size());
  for (const TypeDefinition& definition : definitions) {
    out.sized(definition.keyspace);
    out.sized(definition.name);
    out.varint(definition.fields.size());
    for (const FieldDefinition& field : definition.fields) {
      out.sized(field.name);
      out.sized(field.type);
    }
  }
  out.sized(type.to_string());
}

Result<DataType> decode_standalone_type(ByteReader& in) {
  UserTypes types;
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    TypeDefinition definition;
    definition.keyspace = in.sized();
    definition.name = in.sized();
    for (uint64_t fields = in.varint(); fields > 0 && !in.failed(); --fields) {
      FieldDefinition& field = definition.fields.emplace_back();
      field.name = in.sized();
      field.type = in.sized();
    }
    TRY_STATUS(add_user_type(definition, types));
  }
  return DataType::parse(in.sized(), &types);
}

}  // namespace

TermMaker::TermMaker(const Table& table, const Column& column, IndexTarget target, TextAnalysis analysis)
    : id_{.table = table.number, .column = column.id, .target = target, .analysis = analysis}, kind_(column.kind) {
  for (const Column& other : table.columns) {
    const bool precedes = column.is_key() && other.kind == column.kind && other.position < column.position;
    if (precedes) parts_.push_back({.type = other.type, .descending = other.descending});
  }
  parts_.push_back({.type = column.type, .descending = column.descending});
}

TermMaker::TermMaker(const Table& table, const Index& index)
    : TermMaker(table, *table.find(index.column), index.target, index.analysis()) {}

Result<TermMaker> TermMaker::create(const Table& table, IndexId id) {
  const Column* column = table.find(id.column);
  const bool whole = id.target == IndexTarget::simple || id.target == IndexTarget::full;
  if (column == nullptr || (!whole && !column->type.is_collection()))
    return fail(ErrorCode::not_found, "the indexed column was dropped");
  return TermMaker(table, *column, id.target, id.analysis);
}

Bytes TermMaker::term_of(BytesView value, BytesView map_key) const {
  Bytes term(terms_begin);
  if (id_.target == IndexTarget::entries) encode_ordered(column_type().key(), map_key, false, term);
  const DataType& type = indexed_type(column_type(), id_.target);
  if (id_.analysis.changes_text())
    encode_ordered(type, id_.analysis.apply(value), false, term);
  else
    encode_ordered(type, value, false, term);
  if (term.size() > max_term_bytes) return term.substr(0, max_term_bytes);
  return term;
}

/// Each part of a composite key has its length in front and one byte behind.
BytesView TermMaker::partition_key_part(BytesView partition_key) const {
  ByteReader in(partition_key);
  BytesView value;
  for (size_t i = 0; i < parts_.size(); ++i) {
    value = in.raw(in.u16_be());
    in.u8();
  }
  return value;
}

std::vector<RowTerm> TermMaker::clustering_terms(BytesView clustering, const Row& row) const {
  int64_t expires_s = row.has_marker ? expiry_of(row.marker) : INT64_MIN;
  for (const Cell& cell : row.cells) expires_s = std::max(expires_s, expiry_of(cell));
  if (expires_s == INT64_MIN) return {};  // the row has deletions only
  ByteReader in(clustering);
  Bytes value;
  for (const Part& part : parts_) {
    // The key may have a field that ALTER TYPE has just added. The index is then built again.
    if (!decode_ordered(part.type, in, part.descending, value)) return {};
  }
  return {{.term = term_of(value), .expires_s = expires_s}};
}

std::vector<RowTerm> TermMaker::cell_terms(const Row& row) const {
  const bool is_set = column_type().kind() == TypeKind::set;
  const bool in_path = id_.target == IndexTarget::keys || (id_.target == IndexTarget::values && is_set);
  std::vector<RowTerm> terms;
  for (const Cell& cell : std::ranges::equal_range(row.cells, id_.column, {}, &Cell::column)) {
    if (cell.kind == Cell::Kind::tombstone) continue;
    terms.push_back({.term = term_of(in_path ? cell.path : cell.value, cell.path), .expires_s = expiry_of(cell)});
  }
  return terms;
}

Result<std::vector<RowTerm>> TermMaker::terms_of(const KeyParts& key, BytesView stored, DeletionTime hidden_by) const {
  using Terms = std::vector<RowTerm>;
  if (key.place == Place::head) return Terms();
  if (kind_ == ColumnKind::partition_key) return Terms{{.term = term_of(partition_key_part(key.partition_key))}};
  if ((key.place == Place::static_row) != (kind_ == ColumnKind::static_)) return Terms();
  Row row;
  TRY_STATUS(decode_row(stored, row));
  row.hide(hidden_by);
  return kind_ == ColumnKind::clustering ? clustering_terms(key.clustering, row) : cell_terms(row);
}

void TermMaker::encode(ByteWriter& out) const {
  id_.encode(out);
  out.u8(static_cast<uint8_t>(kind_));
  out.varint(parts_.size());
  for (const Part& part : parts_) {
    encode_standalone_type(part.type, out);
    out.u8(part.descending ? 1 : 0);
  }
}

Result<TermMaker> TermMaker::decode(ByteReader& in) {
  TermMaker maker;
  maker.id_ = IndexId::decode(in);
  maker.kind_ = static_cast<ColumnKind>(in.u8());
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    Result<DataType> type = decode_standalone_type(in);
    if (!type) return fail(ErrorCode::corrupt, "the type of a stored index: {}", type.error().message);
    maker.parts_.push_back({.type = std::move(*type), .descending = in.u8() != 0});
  }
  if (in.failed() || maker.parts_.empty()) return fail(ErrorCode::corrupt, "a stored index is malformed");
  return maker;
}

}  // namespace asterism::tables
