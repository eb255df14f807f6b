#include "services/keys/redis/lines.h"

#include <algorithm>

namespace asterism::keys {

namespace {

Bytes prefix_of_lines(uint32_t group, BytesView subject) {
  Bytes prefix;
  ByteWriter(prefix).varint(group);
  ByteWriter(prefix).sized(subject);
  return prefix;
}

}  // namespace

void Lines::Place::join(uint32_t group, BytesView subject, BytesView name) {
  const Line line = lines_.lines_.try_emplace(prefix_of_lines(group, subject).append(name)).first;
  // A command may name a key twice.
  if (line->second.empty() || line->second.back() != this)
    places_.emplace_back(line, line->second.insert(line->second.end(), this));
}

Lines::Place::~Place() {
  for (const auto& [line, place] : places_) {
    line->second.erase(place);
    if (line->second.empty()) {
      lines_.lines_.erase(line);
      continue;
    }
    Place& first = *line->second.front();
    first.moved_up_.wake_all();
    for (const Precedence& precedence : precedences) first.give(precedence);
  }
}

void Lines::Place::give(const Precedence& precedence) {
  if (std::ranges::find(precedences, precedence) == precedences.end()) precedences.push_back(precedence);
  news_.wake_all();
}

Task<void> Lines::Place::turn() {
  const auto is_first = [this](const auto& place) { return place.first->second.front() == this; };
  while (!places_.empty() && std::ranges::none_of(places_, is_first)) co_await moved_up_.wait();
}

void Lines::give(uint32_t group, BytesView subject, const Precedence& precedence) {
  const Bytes prefix = prefix_of_lines(group, subject);
  for (auto line = lines_.lower_bound(prefix); line != lines_.end() && line->first.starts_with(prefix); ++line)
    line->second.front()->give(precedence);
}

}  // namespace asterism::keys
