#include "services/tables/protocol/protocol.h"

#include <array>

#include "engine/base/ascii.h"

namespace asterism::cql::wire {

namespace {

constexpr std::array<std::string_view, 8> write_type_names = {"SIMPLE",    "BATCH", "UNLOGGED_BATCH", "COUNTER",
                                                              "BATCH_LOG", "CAS",   "VIEW",           "CDC"};
constexpr std::array<std::string_view, 3> event_names = {"TOPOLOGY_CHANGE", "STATUS_CHANGE", "SCHEMA_CHANGE"};
constexpr std::array<std::string_view, 17> opcode_names = {
    "ERROR",          "STARTUP",       "READY",       "AUTHENTICATE", "",         "OPTIONS", "SUPPORTED",
    "QUERY",          "RESULT",        "PREPARE",     "EXECUTE",      "REGISTER", "EVENT",   "BATCH",
    "AUTH_CHALLENGE", "AUTH_RESPONSE", "AUTH_SUCCESS"};

template <class Names, class Enum>
std::string_view name_of(const Names& names, Enum value) {
  size_t index = static_cast<size_t>(value);
  return index < names.size() && !names[index].empty() ? names[index] : "UNKNOWN";
}

template <class Names, class Enum>
bool find(const Names& names, std::string_view name, Enum& value) {
  for (size_t i = 0; i < names.size(); ++i)
    if (equals_folded(name, names[i])) {
      value = static_cast<Enum>(i);
      return true;
    }
  return false;
}

}  // namespace

std::string_view to_string(WriteType type) { return name_of(write_type_names, type); }
std::string_view to_string(EventType type) { return name_of(event_names, type); }
std::string_view to_string(Opcode opcode) { return name_of(opcode_names, opcode); }

bool parse(std::string_view name, Consistency& consistency) {
  return find(tables::consistency_names, name, consistency);
}
bool parse(std::string_view name, WriteType& type) { return find(write_type_names, name, type); }
bool parse(std::string_view name, EventType& type) { return find(event_names, name, type); }

}  // namespace asterism::cql::wire
