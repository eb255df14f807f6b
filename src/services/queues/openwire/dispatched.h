// The messages that one consumer has got and not acknowledged, and which of them an acknowledgement means. Pure.
#pragma once

#include <map>

#include "services/queues/openwire/commands.h"

namespace asterism::queues::openwire {

/// Messages are named by their broker_sequence, which rises with each.
class Dispatched {
 public:
  struct Entry {
    MessageKey key{};
    uint64_t delivery = 0;  // its number in the holder
    bool is_in_transaction = false;
  };
  struct Match {
    std::vector<int64_t> sequences{};
    /// Otherwise the client also means messages that it got on an earlier connection.
    bool is_complete = false;
  };

  const std::map<int64_t, Entry>& entries() const { return entries_; }
  /// Null if the message is not here.
  Entry* find(int64_t sequence);
  bool has(const MessageKey& key) const { return sequences_.contains(key); }
  /// The key is new.
  void add(int64_t sequence, Entry entry);
  /// The message is here.
  Entry take(int64_t sequence);

  /// A range with more messages than the client has counted holds some that its application has not seen. Of such a
  /// range only the ends match.
  Match match(const MessageAck& ack) const;

  /// The application has seen this message and all before it. An unknown key has no effect.
  void note_seen(const MessageKey& key);
  int64_t seen_through() const { return seen_through_; }
  /// The messages behind seen_through().
  size_t prefetched() const { return prefetched_; }

 private:
  std::map<int64_t, Entry>::const_iterator place_of(const std::optional<MessageKey>& key) const;

  std::map<int64_t, Entry> entries_;
  std::map<MessageKey, int64_t> sequences_;
  int64_t seen_through_ = 0;
  size_t prefetched_ = 0;
};

}  // namespace asterism::queues::openwire
