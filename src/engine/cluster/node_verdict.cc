#include "engine/cluster/node_verdict.h"

namespace asterism {

std::string_view to_string(Ailment ailment) {
  switch (ailment) {
    case Ailment::none:
      return "none";
    case Ailment::slow_disk:
      return "slow_disk";
    case Ailment::broken_link:
      return "broken_link";
    case Ailment::full_disk:
      return "full_disk";
    case Ailment::wrong_clock:
      return "wrong_clock";
  }
  return "unknown";
}

std::string_view describe(Ailment ailment) {
  switch (ailment) {
    case Ailment::none:
      return "it is well";
    case Ailment::slow_disk:
      return "its disk is slow or hangs";
    case Ailment::broken_link:
      return "its link to another node is broken";
    case Ailment::full_disk:
      return "its disk is full or nearly full";
    case Ailment::wrong_clock:
      return "its clock is wrong";
  }
  return "its version knows a reason that this one does not";
}

}  // namespace asterism
