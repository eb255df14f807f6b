#include "keys/redis/lines.h"

#include <algorithm>

namespace asterism::keys {

Lines::Place::Place(Lines& lines, std::span<const Bytes> names) : lines_(lines) {
  for (const Bytes& name : names) {
    const Line line = lines.lines_.try_emplace(name).first;
    places_.emplace_back(line, line->second.insert(line->second.end(), this));
  }
}

Lines::Place::~Place() {
  for (const auto& [line, place] : places_) {
    line->second.erase(place);
    if (line->second.empty())
      lines_.lines_.erase(line);
    else
      line->second.front()->moved_up_.wake_all();
  }
}

Task<void> Lines::Place::turn() {
  const auto is_first = [this](const auto& place) { return place.first->second.front() == this; };
  while (!places_.empty() && std::ranges::none_of(places_, is_first)) co_await moved_up_.wait();
}

}  // namespace asterism::keys
