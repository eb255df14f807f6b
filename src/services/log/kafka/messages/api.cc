#include "services/log/kafka/messages/api.h"

#include <algorithm>
#include <array>

#include "services/log/kafka/messages/all.h"

namespace asterism::kafka {

namespace {

// The oldest versions are those of clients of Kafka 0.11, as in Kafka 4.
constexpr auto served = [] {
#define DESCRIBE(Name, oldest, newest, flexible) Api{Name##Request::api, #Name, oldest, newest, flexible},
  std::array all{KAFKA_APIS(DESCRIBE)};
#undef DESCRIBE
  std::ranges::sort(all, {}, &Api::key);
  return all;
}();

}  // namespace

std::span<const Api> apis() { return served; }

const Api* find_api(int16_t key) {
  const auto found = std::ranges::lower_bound(served, static_cast<ApiKey>(key), {}, &Api::key);
  return found == served.end() || found->key != static_cast<ApiKey>(key) ? nullptr : &*found;
}

}  // namespace asterism::kafka
