#include "services/tables/language/index.h"

#include "engine/base/ascii.h"

namespace asterism::tables {

std::string_view to_string(IndexTarget target) {
  constexpr std::string_view words[] = {"simple", "values", "keys", "entries", "full"};
  return words[static_cast<size_t>(target)];
}

const DataType& indexed_type(const DataType& of_column, IndexTarget target) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): the result is a part of the argument in every case
  if (target == IndexTarget::simple || target == IndexTarget::full) return of_column;
  return target == IndexTarget::keys ? of_column.key() : of_column.arguments().back();
}

TextAnalysis Index::analysis() const {
  const auto has = [this](const std::string& option, std::string_view value) {
    const auto found = options.find(option);
    return found != options.end() && folded(found->second) == value;
  };
  return {.ignores_case = has("case_sensitive", "false"),
          .normalizes = has("normalize", "true"),
          .folds_to_ascii = has("ascii", "true")};
}

constexpr int ignores_case_bit = 1, normalizes_bit = 2, folds_to_ascii_bit = 4;

void IndexId::encode(ByteWriter& out) const {
  out.u32_be(table);
  out.u32_be(column);
  out.u8(static_cast<uint8_t>(target));
  out.u8(static_cast<uint8_t>((analysis.ignores_case ? ignores_case_bit : 0) |
                              (analysis.normalizes ? normalizes_bit : 0) |
                              (analysis.folds_to_ascii ? folds_to_ascii_bit : 0)));
}

IndexId IndexId::decode(ByteReader& in) {
  IndexId id;
  id.table = in.u32_be();
  id.column = in.u32_be();
  id.target = static_cast<IndexTarget>(in.u8());
  const uint8_t bits = in.u8();
  id.analysis = {.ignores_case = (bits & ignores_case_bit) != 0,
                 .normalizes = (bits & normalizes_bit) != 0,
                 .folds_to_ascii = (bits & folds_to_ascii_bit) != 0};
  if (id.target > IndexTarget::full) in.fail();
  return id;
}

}  // namespace asterism::tables
