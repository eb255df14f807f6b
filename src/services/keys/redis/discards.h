// Counts and logs what this node has dropped, as a group's primary or for its clients.
#pragma once

#include <array>

#include "front/service/discard_counter.h"
#include "front/service/service.h"
#include "services/keys/commands/discard.h"

namespace asterism::keys {

class Discards {
 public:
  /// The context must outlive it.
  explicit Discards(const ServiceContext& context) : context_(context) {}

  void note(Discard what, uint64_t count);
  void report(MetricsPage& page) const;

 private:
  const ServiceContext& context_;
  std::array<DiscardCounter, std::to_underlying(Discard::subscriber) + 1> counters_;
};

}  // namespace asterism::keys
