// What is stored of the consumer groups of one coordinator: offsets, and the generations that they agreed on. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/feature_level.h"
#include "messaging/consumer_group.h"

namespace asterism::messaging {

inline constexpr FeatureLevel negative_offsets_level = 8;

struct GroupOffset {
  kafka::Uuid topic;
  int32_t partition = 0;
  int64_t offset = -1;  // that is read next; below 0: none, unless `negative`
  int32_t leader_epoch = -1;
  std::string metadata;   // the client's own text
  bool negative = false;  // the client committed an offset below 0; from negative_offsets_level on
  void fields(auto& io) {
    io(topic, partition, offset, leader_epoch, metadata);
    io.tagged([&](auto&& field) {
      if (negative || std::is_same_v<decltype(io), kafka::Decoder&>) field(0, negative);
    });
  }
  /// Approximate size in memory; the encoding is smaller.
  size_t bytes() const;
};

/// One step of one group, as it is stored.
struct GroupChange {
  std::string group;
  int64_t at_ms = 0;                   // since the epoch
  bool ends = false;                   // nothing stays, unless it has changed since then
  std::vector<Generation> generation;  // one, where it is a new one
  std::vector<GroupOffset> offsets;    // those without an offset are forgotten
  void fields(auto& io) { io(group, at_ms, ends, generation, offsets); }
  /// By how much it may make what is stored grow.
  size_t bytes() const;
  Bytes encode();
};

class StoredGroups {
 public:
  using Place = std::pair<kafka::Uuid, int32_t>;  // topic and partition
  struct Group {
    Generation generation;
    std::map<Place, GroupOffset> offsets;
    int64_t changed_ms = 0;
  };

  /// Errors: corrupt.
  Status apply(BytesView change);
  const std::map<std::string, Group, std::less<>>& all() const { return groups_; }
  /// Null where there is none.
  const Group* find(std::string_view id) const;
  /// Approximate size in memory; a snapshot is smaller.
  size_t bytes() const { return bytes_; }

  Bytes snapshot() const;
  /// Errors: corrupt.
  Status restore(BytesView snapshot);

 private:
  void apply(GroupChange change);

  std::map<std::string, Group, std::less<>> groups_;
  size_t bytes_ = 0;
};

}  // namespace asterism::messaging
