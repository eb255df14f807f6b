// Types under the names of Cassandra's Java classes. The protocol has no id for vectors, and describes them this way.
#pragma once

#include "services/tables/language/type.h"

namespace asterism::cql::wire {

/// "VectorType(FloatType , 3)", with "org.apache.cassandra.db.marshal." before each class.
std::string class_of_type(const tables::DataType& type);

/// The inverse; the type is frozen. Errors: unsupported; those of DataType::vector().
Result<tables::DataType> type_of_class(std::string_view text);

}  // namespace asterism::cql::wire
