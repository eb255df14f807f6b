#include "services/keys/zookeeper/expiry.h"

namespace asterism::keys::zookeeper {

bool Expiry::renew(int64_t session, Instant now) {
  Heard& heard = heard_[session];
  if (heard.is_condemned) return false;
  heard.at = now;
  return true;
}

std::vector<int64_t> Expiry::overdue(const Sessions& sessions, Instant now) {
  std::vector<int64_t> found;
  // Both maps are in the order of the ids.
  auto heard = heard_.begin();
  for (const auto& [id, session] : sessions) {
    while (heard != heard_.end() && heard->first < id) heard = heard_.erase(heard);
    heard = heard_.try_emplace(heard, id, Heard{.at = now});
    if (now - heard->second.at >= session.timeout_ms() * 1ms) found.push_back(id);
    ++heard;
  }
  heard_.erase(heard, heard_.end());
  return found;
}

}  // namespace asterism::keys::zookeeper
