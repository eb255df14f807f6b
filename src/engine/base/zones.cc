#include "engine/base/zones.h"

#include <cctz/time_zone.h>
#include <cctz/zone_info_source.h>

#include <algorithm>
#include <chrono>

#include "engine/base/zone_files.h"

namespace asterism {

namespace {

struct Abbreviation {
  std::string_view name, zone;
};

/// They go before the database's zones of the same names, of which EST and MST have no summer time.
constexpr Abbreviation abbreviations[] = {{"ACDT", "Australia/Adelaide"},
                                          {"ADT", "America/Halifax"},
                                          {"AEDT", "Australia/Sydney"},
                                          {"AEST", "Australia/Sydney"},
                                          {"AKDT", "America/Anchorage"},
                                          {"AKST", "America/Anchorage"},
                                          {"ART", "America/Buenos_Aires"},
                                          {"AST", "America/Halifax"},
                                          {"AWST", "Australia/Perth"},
                                          {"BRT", "America/Sao_Paulo"},
                                          {"CAT", "Africa/Maputo"},
                                          {"CDT", "America/Chicago"},
                                          {"CEST", "CET"},
                                          {"COT", "America/Bogota"},
                                          {"CST", "America/Chicago"},
                                          {"CT", "America/Chicago"},
                                          {"EAT", "Africa/Nairobi"},
                                          {"EDT", "America/New_York"},
                                          {"EEST", "EET"},
                                          {"EST", "America/New_York"},
                                          {"ET", "America/New_York"},
                                          {"HKT", "Asia/Hong_Kong"},
                                          {"ICT", "Asia/Bangkok"},
                                          {"JST", "Asia/Tokyo"},
                                          {"KST", "Asia/Seoul"},
                                          {"MDT", "America/Denver"},
                                          {"MEST", "MET"},
                                          {"MSK", "Europe/Moscow"},
                                          {"MST", "America/Denver"},
                                          {"NDT", "America/St_Johns"},
                                          {"NPT", "Asia/Kathmandu"},
                                          {"NST", "America/St_Johns"},
                                          {"NZDT", "Pacific/Auckland"},
                                          {"NZST", "Pacific/Auckland"},
                                          {"PDT", "America/Los_Angeles"},
                                          {"PET", "America/Lima"},
                                          {"PKT", "Asia/Karachi"},
                                          {"PST", "America/Los_Angeles"},
                                          {"PT", "America/Los_Angeles"},
                                          {"SAST", "Africa/Johannesburg"},
                                          {"SGT", "Asia/Singapore"},
                                          {"TRT", "Europe/Istanbul"},
                                          {"WAT", "Africa/Lagos"},
                                          {"WEST", "WET"},
                                          {"WIB", "Asia/Jakarta"}};

const ZoneFile* find_zone_file(std::string_view name) {
  const auto files = zone_files();
  const auto found = std::ranges::find(files, name, &ZoneFile::name);
  return found != files.end() ? &*found : nullptr;
}

class ZoneSource final : public cctz::ZoneInfoSource {
 public:
  explicit ZoneSource(const ZoneFile& file) : rest_(file.begin, file.end) {}

  size_t Read(void* to, size_t size) override {
    const size_t read = rest_.copy(static_cast<char*>(to), size);
    rest_.remove_prefix(read);
    return read;
  }
  int Skip(size_t size) override {
    if (size > rest_.size()) return -1;
    rest_.remove_prefix(size);
    return 0;
  }

 private:
  std::string_view rest_;
};

using ZoneSourcePtr = std::unique_ptr<cctz::ZoneInfoSource>;

ZoneSourcePtr open_zone(const std::string& name, const std::function<ZoneSourcePtr(const std::string&)>&) {
  const ZoneFile* file = find_zone_file(name);
  return file != nullptr ? std::make_unique<ZoneSource>(*file) : nullptr;
}

}  // namespace

std::optional<int64_t> zone_offset_ms(std::string_view name, int64_t local_ms) {
  const auto* abbreviation = std::ranges::find(abbreviations, name, &Abbreviation::name);
  if (abbreviation != std::end(abbreviations)) name = abbreviation->zone;
  // cctz would remember every unknown name.
  if (find_zone_file(name) == nullptr) return std::nullopt;
  cctz::time_zone zone;
  if (!cctz::load_time_zone(std::string(name), &zone)) return std::nullopt;
  const auto local = std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(local_ms));
  const auto utc = zone.lookup(cctz::civil_second() + local.count()).pre.time_since_epoch();
  return std::chrono::milliseconds(local - utc).count();
}

}  // namespace asterism

/// Replaces cctz's reading of the machine's files.
cctz_extension::ZoneInfoSourceFactory cctz_extension::zone_info_source_factory = asterism::open_zone;
