// What a node finds of its own health, and tells the others with each ping. See docs/internals/sick-nodes.md. Pure.
#pragma once

#include <cstdint>
#include <string_view>

namespace asterism {

/// Of several ailments, a verdict names the first.
enum class Ailment : uint8_t { none = 0, slow_disk = 1, broken_link = 2, full_disk = 3, wrong_clock = 4 };

enum class Standing : uint8_t {
  well = 0,
  doubtful = 1,   // one sync was slow: no node relies on this one to take over, and nothing is reported
  serves_on = 2,  // sick, and no healthy majority could take over
  aside = 3,      // sick: it hands its groups over and fails its health check
  absent = 4,     // aside, and the other nodes treat it as down
};

struct NodeVerdict {
  Ailment ailment = Ailment::none;
  Standing standing = Standing::well;

  bool is_well() const { return standing == Standing::well; }
  bool is_sick() const { return standing >= Standing::serves_on; }
  bool steps_aside() const { return standing >= Standing::aside; }
  bool operator==(const NodeVerdict&) const = default;

  /// Six bits.
  uint8_t encode() const { return static_cast<uint8_t>(ailment) | static_cast<uint8_t>(standing) << 3; }
  static NodeVerdict decode(uint8_t bits) {
    return {.ailment = static_cast<Ailment>(bits & 7), .standing = static_cast<Standing>(bits >> 3 & 7)};
  }
};

/// For metrics and JSON: "slow_disk".
std::string_view to_string(Ailment ailment);
/// For people: "its disk is slow or hangs".
std::string_view describe(Ailment ailment);

}  // namespace asterism
