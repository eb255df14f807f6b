#include "services/tables/language/vector_value.h"

#include "services/tables/language/vint.h"

namespace asterism::tables {

namespace {

/// 0 if each element has its size in front. Cassandra sends tinyint, smallint, date and time that way too.
size_t fixed_element_bytes(const DataType& vector) {
  const DataType& element = vector.element();
  switch (element.kind()) {
    case TypeKind::boolean:
      return 1;
    case TypeKind::int_:
    case TypeKind::float_:
      return 4;
    case TypeKind::bigint:
    case TypeKind::double_:
    case TypeKind::timestamp:
      return 8;
    case TypeKind::uuid:
    case TypeKind::timeuuid:
      return 16;
    case TypeKind::vector:
      return element.dimension() * fixed_element_bytes(element);
    default:
      return 0;
  }
}

BytesView read_vector_element(ByteReader& in, size_t fixed_bytes) {
  return in.raw(fixed_bytes != 0 ? fixed_bytes : read_vint(in));
}

}  // namespace

std::vector<BytesView> split_vector(const DataType& vector, BytesView value) {
  const size_t fixed_bytes = fixed_element_bytes(vector);
  std::vector<BytesView> elements;
  ByteReader in(value);
  while (elements.size() < vector.dimension()) {
    const BytesView element = read_vector_element(in, fixed_bytes);
    if (in.failed()) break;
    elements.push_back(element);
  }
  return elements;
}

void append_vector_element(const DataType& vector, BytesView element, Bytes& out) {
  ByteWriter writer(out);
  if (fixed_element_bytes(vector) == 0) write_vint(writer, element.size());
  writer.raw(element);
}

Status validate_vector(const DataType& vector, BytesView value) {
  if (value.empty()) return fail(ErrorCode::invalid_argument, "Invalid empty vector value");
  const size_t fixed_bytes = fixed_element_bytes(vector);
  // Any four bytes are a float, so embeddings need no check of each element.
  if (vector.element().kind() == TypeKind::float_ && value.size() == vector.dimension() * fixed_bytes) return {};
  ByteReader in(value);
  for (uint32_t i = 0; i < vector.dimension(); ++i) {
    const BytesView element = read_vector_element(in, fixed_bytes);
    if (in.failed()) return fail(ErrorCode::invalid_argument, "Not enough bytes to read a {}", vector.to_string());
    TRY_STATUS(validate(vector.element(), element));
  }
  if (in.at_end()) return {};
  return fail(ErrorCode::invalid_argument, "Unexpected {} extraneous bytes after {} value", in.remaining(),
              vector.to_string());
}

Bytes normalize_vector(const DataType& vector, BytesView value) {
  Bytes normal;
  for (const BytesView element : split_vector(vector, value))
    append_vector_element(vector, normalize(vector.element(), element), normal);
  return normal;
}

int compare_vectors(const DataType& vector, BytesView a, BytesView b) {
  const size_t fixed_bytes = fixed_element_bytes(vector);
  ByteReader left(a);
  ByteReader right(b);
  for (uint32_t i = 0; i < vector.dimension(); ++i) {
    const BytesView x = read_vector_element(left, fixed_bytes);
    const BytesView y = read_vector_element(right, fixed_bytes);
    if (const int order = compare(vector.element(), x, y); order != 0) return order;
  }
  return 0;
}

}  // namespace asterism::tables
