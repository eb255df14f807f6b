#include "services/keys/store/settings.h"

namespace asterism::keys {

constexpr uint32_t events_of_letter_a = (1U << Settings::event_letters.find('n')) - 1;

std::optional<uint32_t> parse_events(BytesView letters) {
  uint32_t events = 0;
  for (const char letter : letters) {
    if (letter != 'A' && !Settings::event_letters.contains(letter)) return std::nullopt;
    events |= letter == 'A' ? events_of_letter_a : 1U << Settings::event_letters.find(letter);
  }
  return events;
}

std::string format_events(uint32_t events) {
  const bool has_all = (events & events_of_letter_a) == events_of_letter_a;
  std::string letters = has_all ? "A" : "";
  if (has_all) events &= ~events_of_letter_a;
  for (size_t bit = 0; bit < Settings::event_letters.size(); ++bit)
    if ((events >> bit & 1) != 0) letters += Settings::event_letters[bit];
  return letters;
}

}  // namespace asterism::keys
