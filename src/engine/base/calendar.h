// Text forms of dates, times of day, timestamps and internet addresses, as Cassandra reads and writes them. Times
// without a zone are UTC.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/bytes.h"
#include "engine/base/time.h"

namespace asterism {

inline constexpr int64_t day_ms = 86'400'000;

/// [-]yyyy-mm-dd to days since 1970-01-01 and back (proleptic Gregorian).
std::optional<int64_t> parse_date(std::string_view text);
std::string print_date(int64_t days);
/// The same day of another month, or that month's last day where it is shorter.
int64_t add_months(int64_t days, int64_t months);

/// hh:mm:ss[.fffffffff] to nanoseconds since midnight and back (always nine digits of fraction).
std::optional<int64_t> parse_time(std::string_view text);
std::string print_time(int64_t nanoseconds);

/// yyyy-mm-dd[(T| )hh:mm[:ss[.fffffffff]]][zone] to milliseconds since 1970 (finer is cut off). The zone is Z, UTC, GMT
/// or an offset (+hh, +hhmm, +hh:mm), or behind a space one that zones.h knows or an offset with UTC or GMT in front of
/// it.
std::optional<int64_t> parse_timestamp(std::string_view text);
/// yyyy-mm-ddThh:mm:ss.mmmZ
std::string print_timestamp(int64_t milliseconds);

/// Writes and reads other forms, by a pattern of cctz, which extends strftime's. A pattern for reading must take the
/// year as %E4Y, since a later year could overflow.
std::string format_utc(const std::string& pattern, WallTime time);
std::optional<WallTime> parse_utc(const std::string& pattern, std::string_view text);

/// Dotted IPv4 to 4 bytes, IPv6 to 16; IPv4-mapped IPv6 becomes IPv4. Prints IPv6 as RFC 5952 says.
std::optional<Bytes> parse_inet(std::string_view text);
std::string print_inet(BytesView address);

}  // namespace asterism
