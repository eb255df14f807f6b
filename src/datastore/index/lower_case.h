// Text without regard to case, whatever the machine's locale is.
#pragma once

#include "base/bytes.h"

namespace asterism::datastore {

/// Maps each character of UTF-8 text to its lower case, and the final sigma to the plain one. Malformed bytes stay.
/// Stored entries depend on the mapping: it must not change.
Bytes lower_case(BytesView text);

}  // namespace asterism::datastore
