// Takes apart and puts together the serialized values that have elements or fields.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include <map>
#include "services/tables/language/type.h"

namespace asterism::cql {

using tables::DataType;

using MaybeBytes = std::optional<Bytes>;
using MaybeView = std::optional<BytesView>;

/// The elements of a serialized list, set, vector or map (keys and values in turn) or the fields of a tuple or
/// user-defined type.
std::vector<MaybeView> split_collection(const DataType& type, BytesView value);

/// The inverse of split_collection(), except for vectors. It neither sorts nor validates.
Bytes join_collection(tables::TypeKind kind, std::span<const MaybeView> items);
Bytes join_collection(tables::TypeKind kind, std::span<const MaybeBytes> items);
/// The same for a vector. No item may be null.
Bytes join_vector(const DataType& type, std::span<const MaybeBytes> items);
/// The same for a map<text, text>.
Bytes join_texts(const std::map<std::string, std::string>& texts);
/// One step of join_collection().
void append_item(MaybeView item, Bytes& value);

}  // namespace asterism::cql
