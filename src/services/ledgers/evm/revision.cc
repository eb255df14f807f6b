#include "services/ledgers/evm/revision.h"

#include <algorithm>
#include <array>

namespace asterism::ledgers {

static constexpr std::array<std::string_view, revision_count> revision_names = {
    "frontier",        "homestead", "tangerine_whistle",
    "spurious_dragon", "byzantium", "constantinople",
    "petersburg",      "istanbul",  "berlin",
    "london",          "paris",     "shanghai",
    "cancun",          "prague",    "osaka"};

std::string_view to_string(Revision revision) { return revision_names[static_cast<size_t>(revision)]; }

std::optional<Revision> parse_revision(std::string_view name) {
  const auto found = std::ranges::find(revision_names, name);
  if (found == revision_names.end()) return std::nullopt;
  return static_cast<Revision>(found - revision_names.begin());
}

}  // namespace asterism::ledgers
