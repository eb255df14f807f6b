// The saved state and the timers of the objects of one group. Pure: commands and questions over an ordered map.
#pragma once

#include "engine/base/defects.h"
#include "engine/base/parse_proto.h"
#include "engine/base/time.h"
#include "engine/storage/ordered_map.h"
#include "services/applications/objects/objects.pb.h"

namespace asterism::applications::objects {

/// Errors of all calls: corrupt, io.
class Table {
 public:
  /// Of one object; keys and timers count together. All replicas must agree on these.
  static constexpr uint64_t entries_max = 100'000, bytes_max = 8 << 20;
  static constexpr size_t dropped_at_once = 1000;
  /// An answer takes no more objects once it has so many bytes.
  static constexpr size_t contents_bytes_wanted = 1 << 20;
  static constexpr WallTime no_timer{INT64_MAX};

  struct Application {
    proto::Usage usage{};
    WallTime no_timer_before{};  // not replicated; due() raises it
  };
  struct DueTimer {
    WallTime time;
    Bytes object, name;
  };

  /// The map must outlive it. `on_earlier_timer` is called when an application's no_timer_before falls.
  Table(OrderedMap& map, Defects defects, std::function<void()> on_earlier_timer);

  /// Reads what it keeps in memory.
  Status load();
  const proto::Head& head() const { return head_; }
  /// By id, without the dropped ones.
  const std::map<uint64_t, Application>& applications() const { return applications_; }

  Status claim(uint32_t node);
  /// Nobody holds the group until the next claim. Errors: wrong_epoch.
  Status release(uint64_t epoch);
  /// Atomic. Errors: wrong_epoch, too_large, not_found (the application was dropped).
  Status write(uint64_t application, BytesView name, const proto::Command::Write& write);
  /// As write(), in any epoch.
  Status change(uint64_t application, BytesView name, const proto::Object& change);
  /// Returns the `from` of the next call; none if the application has no records left.
  Result<std::optional<Bytes>> drop(uint64_t application, BytesView from);

  /// After a split. The other objects are out of sight at once, but count in the usage until sweep() has deleted them.
  Status keep_share(uint32_t modulus, uint32_t remainder);
  /// Returns the `from` of the next call; none at the end.
  Result<std::optional<Bytes>> sweep(BytesView from);

  /// Errors: wrong_epoch, unsupported.
  Result<proto::Answer> answer(const proto::Question& question) const;
  /// The first `most` timers whose time has come; with `after`, the first ones behind that timer.
  Result<std::vector<DueTimer>> due(uint64_t application, WallTime now, size_t most,
                                    const std::optional<DueTimer>& after = {});

 private:
  using Changes = std::vector<OrderedMap::Change>;

  Status save_head();
  Status check_epoch(uint64_t epoch) const;
  Result<proto::Usage> usage_of(uint64_t application) const;
  Status change_values(uint64_t application, const proto::Object& change, proto::Size& size, Changes& changes) const;
  Status change_timers(uint64_t application, const proto::Object& change, proto::Size& size, Changes& changes) const;
  Status list_keys(const proto::Question& question, proto::Answer& answer) const;
  Status list_objects(const proto::Question& question, proto::Answer& answer) const;
  Status fill(uint64_t application, proto::Object& object) const;

  OrderedMap& map_;
  const Defects defects_;
  const std::function<void()> on_earlier_timer_;
  proto::Head head_;
  std::map<uint64_t, Application> applications_;
};

/// Whether the object belongs to the group with this head, if it has ever belonged to it or to its parent.
bool owns(const proto::Head& head, BytesView object);

}  // namespace asterism::applications::objects
