// to_json() and from_json().
#pragma once

#include "datastore/cql/overload.h"

namespace asterism::cql {

/// Empty where the call names another function. Errors: invalid.
Answer<Overloads> json_functions(const Call& call);

}  // namespace asterism::cql
