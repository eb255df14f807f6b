// Finds a command by its name, in any letter case and without allocating. Pure.
#pragma once

#include <array>

#include "engine/base/assert.h"
#include "services/keys/commands/command.h"

namespace asterism::keys {

template <class T>
class CommandIndex {
 public:
  /// The name is new and in lower case. Both must outlive the index.
  void add(std::string_view name, const T& command) {
    ASSERT(++count_ < slots_.size() / 2);
    slots_[place_of(name)] = {.name = name, .command = &command};
  }
  /// Null: there is none.
  const T* find(BytesView name) const {
    return name.size() <= name_bytes_max ? slots_[place_of(name)].command : nullptr;
  }

 private:
  static constexpr size_t name_bytes_max = 32;
  static constexpr char lower_case_bit = 0x20;

  struct Slot {
    std::string_view name{};
    const T* command = nullptr;
  };

  size_t place_of(BytesView name) const {
    size_t hash = 0;
    for (const char letter : name) hash = hash * 31 + static_cast<uint8_t>(letter | lower_case_bit);
    size_t place = hash % slots_.size();
    while (slots_[place].command != nullptr && !is_word(name, slots_[place].name)) place = (place + 1) % slots_.size();
    return place;
  }

  std::array<Slot, 1024> slots_{};
  size_t count_ = 0;
};

}  // namespace asterism::keys
