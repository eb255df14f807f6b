#include "services/swarms/peer/policy.h"

#include <algorithm>
#include <numeric>

namespace asterism::swarms {

void Picker::put(uint32_t piece, Random& random) {
  waiting_.push_back(piece);
  const auto place = static_cast<uint32_t>(random.below(waiting_.size()));
  std::swap(waiting_.back(), waiting_[place]);
  places_[waiting_.back()] = static_cast<uint32_t>(waiting_.size() - 1);
  places_[piece] = place;
}

bool Picker::take(uint32_t piece) {
  const uint32_t place = places_[piece];
  if (place == not_waiting) return false;
  waiting_[place] = waiting_.back();
  places_[waiting_[place]] = place;
  places_[piece] = not_waiting;
  waiting_.pop_back();
  return true;
}

std::optional<uint32_t> Picker::take(const std::vector<bool>& offered, Random& random) {
  if (waiting_.empty()) return std::nullopt;
  uint32_t* rarest = nullptr;
  const size_t first = random.below(waiting_.size());
  for (size_t i = 0, compared = 0; i < waiting_.size() && compared < compared_max; ++i) {
    uint32_t& piece = waiting_[(first + i) % waiting_.size()];
    if (!offered[piece]) continue;
    ++compared;
    if (rarest == nullptr || holders_[piece] < holders_[*rarest]) rarest = &piece;
  }
  if (rarest == nullptr) return std::nullopt;
  const uint32_t taken = *rarest;
  take(taken);
  return taken;
}

std::vector<size_t> choose_unchoked(const std::vector<Applicant>& applicants) {
  std::vector<size_t> order(applicants.size());
  std::iota(order.begin(), order.end(), 0);
  if (order.size() <= upload_slots) return order;
  const auto waited_longer = [&](size_t a, size_t b) {
    return std::pair(applicants[a].served_at, a) < std::pair(applicants[b].served_at, b);
  };
  std::ranges::sort(order, [&](size_t a, size_t b) {
    return applicants[a].gave != applicants[b].gave ? applicants[a].gave > applicants[b].gave : waited_longer(a, b);
  });
  order[upload_slots - 1] = *std::min_element(order.begin() + upload_slots - 1, order.end(), waited_longer);
  order.resize(upload_slots);
  return order;
}

}  // namespace asterism::swarms
