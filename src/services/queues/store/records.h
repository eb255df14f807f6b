// The records of one group, with the queues in use kept in memory. Pure.
#pragma once

#include <map>
#include <set>

#include "engine/base/parse_proto.h"
#include "engine/storage/ordered_map.h"
#include "services/queues/message/message.h"
#include "services/queues/message/selector.h"
#include "services/queues/store/messages.h"

namespace asterism::queues {

struct ConsumerId {
  uint64_t holder = 0, number = 0;
  auto operator<=>(const ConsumerId&) const = default;
};

/// What has happened to a ready message in its queue.
struct Past {
  uint64_t failures = 0;  // deliveries that count towards a limit
  bool was_delivered = false;
  int64_t first_leased_us = 0;

  static Past decode(BytesView bytes);
  Bytes encode() const;
};

/// A ready message, as a rule the next one of its queue.
struct Front {
  proto::Place place{};
  bool has_returned = false;  // it has a record in key::returned
  Past past{};
  uint64_t body_bytes = 0;
  std::optional<int64_t> expiry_us{};
  Bytes group{};
};

class Queue {
 public:
  uint64_t id() const { return definition.queue().id(); }
  const proto::Policy& policy() const { return definition.policy(); }

  /// The beginning of the keys of that kind in key::extras.
  Bytes extra(char kind) const { return key::extras(id(), state.generation()) + kind; }
  Bytes returned() const { return key::returned(id(), state.generation()); }

  const std::map<ConsumerId, proto::Consumer>& consumers() const { return consumers_; }
  /// Adds or replaces it.
  void put_consumer(const proto::Consumer& consumer);
  void erase_consumer(ConsumerId id);
  /// The consumer that gets the next message: with room, of the highest priority, and served longest ago, but none
  /// whose selector has seen all messages. Null if there is none.
  const proto::Consumer* next_consumer() const;
  const std::set<ConsumerId>& consumers_with_selectors() const { return with_selectors_; }
  const std::set<ConsumerId>& consumers_with_starved_groups() const { return with_starved_groups_; }
  /// Parsed once. Errors: invalid_argument.
  Result<const Selector*> selector(const Bytes& text);

  proto::Definition definition;
  proto::QueueState state;
  std::optional<Front> front;  // if it is known
  /// Messages of one lane that were read ahead, the next one last. Their places tell whether they are still next.
  std::vector<Front> upcoming;
  bool receivers_know = false;  // that it has a message for them

 private:
  friend class Records;
  struct Turn {
    int64_t priority = 0;
    uint64_t turn = 0;
    ConsumerId id;
    bool operator<(const Turn& other) const {
      return priority != other.priority ? priority > other.priority : turn < other.turn;
    }
  };

  std::map<ConsumerId, proto::Consumer> consumers_;
  std::set<Turn> turns_;
  std::set<ConsumerId> changed_consumers_, with_selectors_, with_starved_groups_;
  std::map<Bytes, Selector> selectors_;
};

inline ConsumerId id_of(const proto::Consumer& consumer) {
  return {.holder = consumer.holder(), .number = consumer.number()};
}
/// In its window and below its limit.
bool has_room(const proto::Consumer& consumer);
/// Whether a consumer without a selector would get a message. Others may wait for their groups.
bool has_front(const proto::QueueState& state);
uint64_t count_in(const proto::QueueState& state, proto::Schedule::Kind schedule);

/// What a command gets from the functions that are not const is written by save(). Errors of all: corrupt, io.
class Records {
 public:
  /// The map must outlive it.
  explicit Records(OrderedMap& map) : map_(map), messages_(map) {}
  Status load();

  const proto::Head& head() const { return head_; }
  proto::Head& change_head();

  const std::map<uint64_t, proto::Holder>& holders() const { return holders_; }
  /// Null if there is none.
  proto::Holder* change_holder(uint64_t id);
  void add_holder(uint64_t id, uint32_t node);
  Status erase_holder(uint64_t id);

  /// The ids of the queues whose QueueState.kept_letters is not 0.
  const std::set<uint64_t>& letter_keepers() const { return letter_keepers_; }
  Status set_letter_keeper(uint64_t queue, bool keeps_letters);

  /// 0 if there is no such queue.
  Result<uint64_t> id_of(const proto::QueueName& name) const;
  Result<proto::QueueInfo> describe(uint64_t id) const;
  /// Null if there is none. Valid until save().
  Result<Queue*> change_queue(uint64_t id);
  /// Gives it an id, unless it has one.
  Result<Queue*> add_queue(proto::Definition definition);
  /// It has no consumers, and is not used afterwards.
  Status erase_queue(Queue& queue);
  const std::set<uint64_t>& changed_queues() const { return changed_queues_; }

  Messages& messages() { return messages_; }
  const Messages& messages() const { return messages_; }

  Status save();

  Result<std::optional<Bytes>> get(BytesView key) const { return map_.get(key); }
  /// The record must exist.
  Result<Bytes> get_existing(BytesView key) const;
  template <class Proto>
  Result<Proto> read(BytesView key) const {
    TRY(const Bytes stored, get_existing(key));
    return parsed<Proto>(stored);
  }
  Status put(BytesView key, Bytes value) { return map_.write(key, std::move(value)); }
  /// The record does not exist.
  Status add(BytesView key, Bytes value) { return map_.add(key, std::move(value)); }
  Status erase(BytesView key) { return map_.write(key, std::nullopt); }
  /// Visits the keys with the prefix, from `from` on if that is later.
  Status scan(const Bytes& prefix, BytesView from, const OrderedMap::Visit& visit) const;
  using Pairs = std::vector<std::pair<Bytes, Bytes>>;
  Result<Pairs> first_pairs(const Bytes& prefix, BytesView from, size_t most) const;

 private:
  Status save_queue(Queue& queue);

  OrderedMap& map_;
  Messages messages_;
  proto::Head head_;
  bool head_changed_ = false;
  std::map<uint64_t, proto::Holder> holders_;
  std::set<uint64_t> changed_holders_;
  std::set<uint64_t> letter_keepers_;
  std::map<uint64_t, Queue> queues_;  // all with consumers that were used, and some others
  std::map<Bytes, uint64_t> ids_;     // of those, by key::name
  std::set<uint64_t> changed_queues_;
  size_t loaded_since_eviction_ = 0;
};

inline uint64_t decode_number(BytesView stored) { return ByteReader(stored).varint(); }

/// The value of a message in Messages.
struct StoredMessage {
  int64_t arrival_us = 0;
  BytesView encoded{};

  static StoredMessage in(BytesView value);
};

}  // namespace asterism::queues
