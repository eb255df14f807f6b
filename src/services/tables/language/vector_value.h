// The serialized form of vector<T, n>: n elements without a count. Unless T has a fixed size, each element has its size
// in front as a vint. No element is null.
#pragma once

#include "services/tables/language/type.h"

namespace asterism::tables {

/// Gives fewer elements than the type has if the value is not valid.
std::vector<BytesView> split_vector(const DataType& vector, BytesView value);

/// Checks neither the element nor the number of elements.
void append_vector_element(const DataType& vector, BytesView element, Bytes& out);

// What the functions of type.h do for vectors.
Status validate_vector(const DataType& vector, BytesView value);
Bytes normalize_vector(const DataType& vector, BytesView value);
int compare_vectors(const DataType& vector, BytesView a, BytesView b);

}  // namespace asterism::tables
