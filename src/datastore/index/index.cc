#include "datastore/index/index.h"

#include "base/ascii.h"

namespace asterism::datastore {

std::string_view to_string(IndexTarget target) {
  constexpr std::string_view words[] = {"simple", "values", "keys", "entries", "full"};
  return words[static_cast<size_t>(target)];
}

const DataType& indexed_type(const DataType& of_column, IndexTarget target) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the result is a part of the argument in every case
  if (target == IndexTarget::simple || target == IndexTarget::full) return of_column;
  return target == IndexTarget::keys ? of_column.key() : of_column.arguments().back();
}

bool Index::ignores_case() const {
  const auto option = options.find("case_sensitive");
  return option != options.end() && folded(option->second) == "false";
}

void IndexId::encode(ByteWriter& out) const {
  out.u32_be(table);
  out.u32_be(column);
  out.u8(static_cast<uint8_t>(target));
  out.u8(ignores_case ? 1 : 0);
}

IndexId IndexId::decode(ByteReader& in) {
  IndexId id;
  id.table = in.u32_be();
  id.column = in.u32_be();
  id.target = static_cast<IndexTarget>(in.u8());
  id.ignores_case = in.u8() != 0;
  if (id.target > IndexTarget::full) in.fail();
  return id;
}

}  // namespace asterism::datastore
