// The stored messages of one group. Each begins as a record of its own. In a backlog, neighbours are joined into a
// **pack**, which is large enough for the store never to write it again. Pure.
#pragma once

#include <list>
#include <map>

#include "engine/storage/ordered_map.h"
#include "services/queues/store/keys.h"

namespace asterism::queues {

/// A message's value is a StoredMessage (records.h), and never empty. Errors of all calls: corrupt, io.
class Messages {
 public:
  /// Messages are packed once they have so many bytes. Replicas must agree on it.
  static constexpr size_t pack_bytes = 32 << 10;

  struct Position {
    uint64_t queue = 0;
    uint8_t priority = 0;
    uint64_t sequence = 0;

    static Position of(uint64_t queue, const proto::Place& place) {
      return {.queue = queue, .priority = static_cast<uint8_t>(place.priority()), .sequence = place.sequence()};
    }
    Position at(uint64_t other) const { return {.queue = queue, .priority = priority, .sequence = other}; }
    auto operator<=>(const Position&) const = default;
  };
  /// Says whether to go on. It must not use the messages.
  using Visit = std::function<bool(uint64_t sequence, BytesView value)>;

  /// The map must outlive it.
  explicit Messages(OrderedMap& map) : map_(map) {}
  /// The map is another one now.
  void forget();

  /// None if it is deleted.
  Result<std::optional<Bytes>> find(Position position) const;
  /// It must exist.
  Result<Bytes> get(Position position) const;
  /// The messages of that lane, from that one on.
  Status scan(Position from, const Visit& visit) const;

  /// No message has this position.
  Status add(Position position, Bytes value);
  Status erase(Position position);
  /// Joins the messages of the lane up to the one before `end`, unless most are deleted. They lie behind all its packs.
  Status pack(Position from, uint64_t end);

 private:
  /// What a look into the map has shown: no other pack ends between `from` and the end of this one.
  struct Known {
    Position from{};
    proto::Pack pack{};
  };
  /// By the position of the pack's last message. A key behind all positions says that no pack follows.
  using KnownPacks = std::map<Position, Known>;
  using Pack = KnownPacks::value_type;
  struct Content {
    Position last{};
    Bytes bytes{};
    std::vector<BytesView> values{};
  };

  Result<Pack*> next_pack(Position from) const;
  Result<Pack*> pack_with(Position position) const;
  Result<const Content*> content_of(const Pack& pack) const;
  Status scan_records(Position from, uint64_t end, const Visit& visit) const;
  Status unpack_neighbours(Position first, Position last);
  Status unpack(const Pack& pack);
  Status remove(Position last);

  OrderedMap& map_;
  mutable KnownPacks known_;
  mutable std::list<Content> contents_;  // the latest that was used first
  mutable size_t contents_bytes_ = 0;
};

}  // namespace asterism::queues
