// The headers Content-Type and Content-Disposition of files. Pure.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::content::web {

/// By the extension; "" if that is unknown.
std::string_view media_type_of_name(std::string_view name);

inline constexpr size_t sniffed_bytes = 512;
/// By the first `sniffed_bytes` of a file, or by all of a shorter one.
std::string_view sniff_media_type(BytesView start);

/// RFC 6266. The name may have any bytes, and may be empty.
std::string content_disposition(bool is_attachment, std::string_view name);

}  // namespace asterism::content::web
