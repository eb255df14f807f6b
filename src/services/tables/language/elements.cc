#include "services/tables/language/elements.h"

#include "engine/base/work.h"
#include "services/tables/language/vector_value.h"

namespace asterism::cql {

using tables::TypeKind;

std::vector<MaybeView> split_collection(const DataType& type, BytesView value) {
  if (type.is_vector()) {
    const std::vector<BytesView> elements = split_vector(type, value);
    return {elements.begin(), elements.end()};
  }
  std::vector<MaybeView> items;
  ByteReader in(value);
  uint64_t left = type.has_fields() ? type.arguments().size() : in.u32_be();
  if (type.kind() == TypeKind::map) left *= 2;
  items.reserve(std::min<uint64_t>(left, in.remaining() / sizeof(int32_t)));
  for (; left > 0 && !in.failed() && !(in.at_end()); --left) {
    spend_work(1);
    const auto size = static_cast<int32_t>(in.u32_be());
    if (size < 0) {
      items.emplace_back();
    } else {
      items.emplace_back(in.raw(static_cast<uint32_t>(size)));
    }
  }
  if (in.failed()) items.clear();
  return items;
}

void append_item(MaybeView item, Bytes& value) {
  constexpr uint32_t null_size = UINT32_MAX;
  spend_work(1);
  ByteWriter(value).u32_be(item ? static_cast<uint32_t>(item->size()) : null_size);
  if (item) value.append(*item);
}

Bytes join_collection(TypeKind kind, std::span<const MaybeView> items) {
  Bytes value;
  ByteWriter out(value);
  const size_t count = kind == TypeKind::map ? items.size() / 2 : items.size();
  if (kind != TypeKind::tuple && kind != TypeKind::udt) out.u32_be(static_cast<uint32_t>(count));
  for (const MaybeView& item : items) append_item(item, value);
  return value;
}

Bytes join_collection(TypeKind kind, std::span<const MaybeBytes> items) {
  return join_collection(kind, std::vector<MaybeView>(items.begin(), items.end()));
}

Bytes join_texts(const std::map<std::string, std::string>& texts) {
  std::vector<MaybeView> items;
  for (const auto& [key, value] : texts) items.insert(items.end(), {key, value});
  return join_collection(TypeKind::map, items);
}

Bytes join_vector(const DataType& type, std::span<const MaybeBytes> items) {
  Bytes value;
  for (const MaybeBytes& item : items) append_vector_element(type, *item, value);
  return value;
}

}  // namespace asterism::cql
