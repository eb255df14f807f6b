// What the clients of one node have run: for INFO, SLOWLOG and MONITOR.
#pragma once

#include <deque>
#include <unordered_map>

#include "engine/base/time.h"
#include "services/keys/commands/command.h"

namespace asterism::keys {

class Client;

/// Used by one core.
struct ClientActivity {
  struct Totals {
    uint64_t calls = 0;
    Duration time{0};
  };
  struct Entry {
    WallTime at;
    Bytes reply;  // as SLOWLOG GET or MONITOR writes it
  };
  static constexpr size_t slow_entries_max = 10'000, monitored_bytes_max = 4 << 20;

  /// For the client's first requests, which are these commands and were answered together. `took` is none for one that
  /// has waited on purpose.
  void note(Client& client, std::span<const Command* const> commands, std::optional<Duration> took);

  std::unordered_map<const Command*, Totals> totals;

  int64_t slower_than_us = 10'000;  // negative: none is logged
  size_t slow_entries = 128;
  uint64_t slow_count = 0;
  std::deque<Entry> slow;  // the newest first

  /// Commands are kept while a monitor asks for them.
  std::optional<Instant> monitored_until;
  std::deque<Entry> monitored;
  uint64_t monitored_count = 0;
  size_t monitored_bytes = 0;

 private:
  void note_slow(Client& client, Duration took);
  void note_monitored(Client& client, BytesView request);

  Duration last_slow_{0};  // what the newest entry of `slow` took
};

}  // namespace asterism::keys
