// What happens to one request for which a client has asked for tracing.
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "engine/base/id.h"
#include "engine/ports/clock.h"

namespace asterism::tables {

using TraceId = std::array<uint8_t, 16>;

/// All times are those of the coordinator.
class Trace {
 public:
  static constexpr size_t events_max = 256;  // later ones are only counted
  static constexpr size_t activity_bytes_max = 256;
  static constexpr size_t parameter_bytes_max = 4096;

  struct Event {
    std::string activity;
    NodeId source;  // the replica that the event is about; 0: the coordinator
    Duration elapsed;
  };

  /// Begins now. The clock must outlive it.
  Trace(TraceId id, const Clock& clock) : id_(id), clock_(clock), begun_(clock.now()), started_at_(clock.wall_now()) {}

  // Both cut their text to its limit, and make it valid UTF-8.
  void add(std::string_view activity, NodeId source = {});
  void set_parameter(const std::string& name, std::string_view value);

  const TraceId& id() const { return id_; }
  WallTime started_at() const { return started_at_; }
  Duration elapsed() const { return clock_.now() - begun_; }
  const std::vector<Event>& events() const { return events_; }
  const std::map<std::string, std::string>& parameters() const { return parameters_; }

 private:
  TraceId id_;
  const Clock& clock_;
  Instant begun_;
  WallTime started_at_;
  std::vector<Event> events_;
  uint64_t omitted_ = 0;
  std::map<std::string, std::string> parameters_;
};

}  // namespace asterism::tables
