#include "services/databases/state/testimony.h"

#include <algorithm>

namespace asterism::databases {

Duration check_patience(const proto::Base& base) {
  constexpr uint64_t slowest_bytes_per_second = 10 << 20;
  return 30s + static_cast<int64_t>(base.data_bytes() / slowest_bytes_per_second) * 1s;
}

Ruling rule_on(const Hearing& hearing) {
  const auto any = [&](Testimony::Verdict verdict) { return std::ranges::count(hearing.verdicts, verdict) > 0; };
  if (any(Testimony::OBJECTS)) return Ruling::refuted;
  if (any(Testimony::CHECKING) && hearing.is_patient) return Ruling::wait;
  if (any(Testimony::AGREES)) return Ruling::confirmed;
  if (hearing.verdicts.empty() || hearing.may_go_unconfirmed) return Ruling::unconfirmed;
  // A server checks each base backup once, so only another one can be confirmed by it.
  if (any(Testimony::FAILED) && !any(Testimony::CHECKING)) return Ruling::failed;
  return Ruling::wait;
}

bool holds_up_building(const Testimony& testimony, uint64_t base, bool is_patient) {
  if (testimony.base() < base) return false;
  if (testimony.base() > base) return is_patient;  // this node's replica is about to get a newer one
  return testimony.verdict() == Testimony::OBJECTS || (testimony.verdict() == Testimony::CHECKING && is_patient);
}

}  // namespace asterism::databases
