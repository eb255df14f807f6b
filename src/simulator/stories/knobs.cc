#include "simulator/stories/knobs.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::simulation {
namespace {

bool is_same_word(std::string_view one, std::string_view other) { return folded(one) == folded(other); }

std::string knobs_text(std::span<const Knob> known) {
  std::vector<std::string> texts;
  for (const Knob& knob : known) texts.push_back(fmt::format("{} ({})", knob.name, knob.values_text()));
  return fmt::to_string(fmt::join(texts, " and "));
}

std::optional<int64_t> number_for(const Knob& knob, std::string_view text) {
  const auto number = parse_as<int64_t>(text);
  if (!number || *number < knob.least || *number > knob.most) return std::nullopt;
  return number;
}

}  // namespace

std::string Knob::values_text() const {
  return choices.empty() ? fmt::format("{} to {}", least, most) : fmt::to_string(fmt::join(choices, ", "));
}

Result<Knobs> Knobs::parse(std::span<const Knob> known, std::span<const std::string> settings) {
  Knobs knobs;
  for (const Knob& knob : known)
    if (!knob.choices.empty()) knobs.choices_[knob.name] = knob.choices.front();
  for (const std::string_view setting : settings) {
    const size_t equals = setting.find('=');
    const auto knob = std::ranges::find_if(
        known, [&](const Knob& each) { return is_same_word(each.name, setting.substr(0, equals)); });
    if (equals == std::string_view::npos || knob == known.end())
      return fail(ErrorCode::invalid_argument, "'{}' sets no knob of this story, which has {}", setting,
                  knobs_text(known));
    const std::string_view value = setting.substr(equals + 1);
    const auto choice = std::ranges::find_if(knob->choices, [&](auto each) { return is_same_word(each, value); });
    const std::optional<int64_t> number = knob->choices.empty() ? number_for(*knob, value) : std::nullopt;
    if (choice != knob->choices.end())
      knobs.choices_[knob->name] = *choice;
    else if (number)
      knobs.numbers_[knob->name] = *number;
    else
      return fail(ErrorCode::invalid_argument, "{} cannot be '{}': it takes {}", knob->name, value,
                  knob->values_text());
  }
  return knobs;
}

const std::string& Knobs::choice(std::string_view name) const {
  const auto found = choices_.find(name);
  ASSERT(found != choices_.end());
  return found->second;
}

std::optional<int64_t> Knobs::number(std::string_view name) const {
  const auto found = numbers_.find(name);
  return found == numbers_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace asterism::simulation
