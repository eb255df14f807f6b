#include "services/databases/shards/routing/requests.h"

namespace asterism::databases::shards {

std::string sum_of_tags(std::string_view first, std::string_view second) {
  const size_t at = second.rfind(' ') + 1;
  const Result<uint64_t> earlier = parse_unsigned(first.substr(first.rfind(' ') + 1));
  const Result<uint64_t> later = parse_unsigned(second.substr(at));
  if (!earlier || !later) return std::string(second);
  return fmt::format("{}{}", second.substr(0, at), *earlier + *later);
}

}  // namespace asterism::databases::shards
