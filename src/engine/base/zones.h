// Time zones by name, for timestamps as people write them.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace asterism {

/// How far east of UTC the clocks of a zone are, in milliseconds, when they show `local_ms` (milliseconds since 1970 as
/// if the time was UTC). Zones are those of the IANA database, as "Europe/Berlin", and abbreviations that have one
/// usual meaning, as CET and PST, which stand for a region: in summer CET is CEST. An hour that clocks show twice is
/// the earlier one. The database is part of the program, so that every node reads a statement in the same way. None:
/// there is no such zone.
std::optional<int64_t> zone_offset_ms(std::string_view zone, int64_t local_ms);

}  // namespace asterism
