// MD5 (RFC 1321), which other systems prescribe as a checksum. It is no defence against forgery.
#pragma once

#include "base/bytes.h"

namespace asterism {

/// 16 bytes.
Bytes md5(BytesView bytes);

}  // namespace asterism
