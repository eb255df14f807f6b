// The files of the IANA database of time zones, which zone_files.cmake compiles in.
#pragma once

#include <span>
#include <string_view>

namespace asterism {

struct ZoneFile {
  std::string_view name;
  const char *begin, *end;  // in the format TZif (RFC 8536)
};

std::span<const ZoneFile> zone_files();

}  // namespace asterism
