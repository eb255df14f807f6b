#include "services/ledgers/evm/revision.h"

#include <array>

namespace asterism::ledgers {

static constexpr std::array<std::string_view, revision_count> revision_names = {
    "frontier",        "homestead", "tangerine_whistle",
    "spurious_dragon", "byzantium", "constantinople",
    "petersburg",      "istanbul",  "berlin",
    "london",          "paris",     "shanghai",
    "cancun",          "prague",    "osaka"};

std::string_view to_string(Revision revision) { return revision_names[static_cast<size_t>(revision)]; }

}  // namespace asterism::ledgers
