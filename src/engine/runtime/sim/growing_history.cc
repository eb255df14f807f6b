#include "engine/runtime/sim/growing_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace asterism::sim {

namespace {

struct GrowingObject {
  struct Element {
    Instant sent;
    Instant certain;  // when it was first acknowledged or read
  };
  std::map<int64_t, Element> elements;
  std::vector<const GrowingOperation*> reads;

  std::optional<std::string> check_elements();
  std::optional<std::string> check_order() const;
};

std::string describe_read(const GrowingOperation& read) {
  return fmt::format("the read of [{}] from {} to {} ns", fmt::join(read.read, " "), read.start.ns, read.end.ns);
}

std::optional<std::string> GrowingObject::check_elements() {
  for (const GrowingOperation* read : reads) {
    for (int64_t value : read->read) {
      const auto element = elements.find(value);
      if (element == elements.end() || read->end < element->second.sent)
        return fmt::format("{} has {}, which was not added", describe_read(*read), value);
      element->second.certain = std::min(element->second.certain, read->end);
    }
  }
  for (const GrowingOperation* read : reads) {
    const std::set<int64_t> seen(read->read.begin(), read->read.end());
    if (seen.size() < read->read.size()) return describe_read(*read) + " has an element twice";
    for (const auto& [value, element] : elements)
      if (element.certain < read->start && !seen.contains(value))
        return fmt::format("{} lacks {}, known since {} ns", describe_read(*read), value, element.certain.ns);
  }
  return std::nullopt;
}

std::optional<std::string> GrowingObject::check_order() const {
  if (reads.empty()) return std::nullopt;
  const GrowingOperation& longest = *std::ranges::max(reads, {}, [](const auto* read) { return read->read.size(); });
  for (const GrowingOperation* read : reads)
    if (!std::equal(read->read.begin(), read->read.end(), longest.read.begin()))
      return fmt::format("{} is no prefix of {}", describe_read(*read), describe_read(longest));
  std::map<int64_t, Element> later = elements;
  for (int64_t value : longest.read) {
    const Instant sent = later.extract(value).mapped().sent;
    for (const auto& [other, element] : later)
      if (element.certain < sent)
        return fmt::format("{} has {} ahead of the older {}", describe_read(longest), value, other);
  }
  return std::nullopt;
}

std::optional<std::string> check_growing(const std::vector<GrowingOperation>& history, bool ordered) {
  std::map<std::string, GrowingObject> objects;
  for (const GrowingOperation& operation : history) {
    GrowingObject& object = objects[operation.key];
    if (operation.added)
      object.elements[*operation.added] = {.sent = operation.start, .certain = operation.end};
    else if (operation.end != Instant::never())
      object.reads.push_back(&operation);
  }
  for (auto& [key, object] : objects) {
    std::optional<std::string> violation = object.check_elements();
    if (!violation && ordered) violation = object.check_order();
    if (violation) return fmt::format("key '{}': {}", key, *violation);
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> find_counter_violation(const std::vector<GrowingOperation>& history) {
  return check_growing(history, false);
}

std::optional<std::string> find_list_violation(const std::vector<GrowingOperation>& history) {
  return check_growing(history, true);
}

std::vector<int64_t> increments_in(int64_t sum) {
  std::vector<int64_t> increments;
  for (int number = 0; number <= increments_per_counter; ++number)
    increments.insert(increments.end(), (static_cast<uint64_t>(sum) >> (2 * number)) % 4, nth_increment(number));
  return increments;
}

}  // namespace asterism::sim
