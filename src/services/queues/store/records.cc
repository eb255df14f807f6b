#include "services/queues/store/records.h"

#include "engine/base/assert.h"

namespace asterism::queues {

/// Queues without consumers leave memory when so many were loaded.
constexpr size_t loaded_before_eviction = 128;

StoredMessage StoredMessage::in(BytesView value) {
  ByteReader reader(value);
  return {.arrival_us = static_cast<int64_t>(reader.varint()), .encoded = reader.rest()};
}

// Version 1 has only the failures, of a message that was delivered.
Bytes Past::encode() const {
  Bytes bytes = varint_of(failures);
  if (was_delivered && first_leased_us == 0) return bytes;
  ByteWriter out(bytes);
  out.u8(was_delivered ? 1 : 0);
  out.varint(static_cast<uint64_t>(first_leased_us));
  return bytes;
}

Past Past::decode(BytesView bytes) {
  ByteReader in(bytes);
  const uint64_t failures = in.varint();
  if (in.at_end()) return {.failures = failures, .was_delivered = true};
  return {.failures = failures, .was_delivered = in.u8() != 0, .first_leased_us = static_cast<int64_t>(in.varint())};
}

bool has_room(const proto::Consumer& consumer) {
  const bool is_below_limit = !consumer.has_limit() || consumer.delivered() < consumer.limit();
  return !consumer.standby() && consumer.unacknowledged() < consumer.window() && is_below_limit;
}

bool has_front(const proto::QueueState& state) {
  return std::ranges::any_of(state.lanes(),
                             [](const proto::Lane& lane) { return lane.returned() > 0 || lane.head() < lane.tail(); });
}

uint64_t count_in(const proto::QueueState& state, proto::Schedule::Kind schedule) {
  return schedule < state.schedules_size() ? state.schedules(schedule).count() : 0;
}

void Queue::put_consumer(const proto::Consumer& consumer) {
  const ConsumerId id = id_of(consumer);
  const auto [place, is_new] = consumers_.try_emplace(id);
  if (!is_new) turns_.erase({.priority = place->second.priority(), .turn = place->second.turn(), .id = id});
  place->second = consumer;
  if (has_room(consumer)) turns_.insert({.priority = consumer.priority(), .turn = consumer.turn(), .id = id});
  if (is_new && !consumer.selector().empty()) with_selectors_.insert(id);
  if (consumer.may_have_starved_groups())
    with_starved_groups_.insert(id);
  else
    with_starved_groups_.erase(id);
  changed_consumers_.insert(id);
  state.set_consumers(static_cast<uint32_t>(consumers_.size()));
}

void Queue::erase_consumer(ConsumerId id) {
  const auto gone = consumers_.extract(id);
  ASSERT(gone);
  with_selectors_.erase(id);
  with_starved_groups_.erase(id);
  selectors_.erase(gone.mapped().selector());
  turns_.erase({.priority = gone.mapped().priority(), .turn = gone.mapped().turn(), .id = id});
  changed_consumers_.insert(id);
  state.set_consumers(static_cast<uint32_t>(consumers_.size()));
}

const proto::Consumer* Queue::next_consumer() const {
  for (const Turn& turn : turns_) {
    const proto::Consumer& consumer = consumers_.at(turn.id);
    const bool has_seen_all = !consumer.selector().empty() &&
                              std::ranges::equal(consumer.cursors(), state.lanes(), {}, {}, &proto::Lane::tail);
    if (!has_seen_all) return &consumer;
  }
  return nullptr;
}

Result<const Selector*> Queue::selector(const Bytes& text) {
  if (const auto known = selectors_.find(text); known != selectors_.end()) return &known->second;
  TRY(Selector made, Selector::parse(text));
  return &selectors_.emplace(text, std::move(made)).first->second;
}

Status Records::load() {
  queues_.clear();
  ids_.clear();
  holders_.clear();
  messages_.forget();
  TRY(const auto head, get(key::head()));
  TRY(head_, parsed<proto::Head>(head.value_or("")));
  TRY(const Pairs stored, first_pairs(key::holders(), "", SIZE_MAX));
  for (const auto& [at, value] : stored) {
    TRY(holders_[key::last_number(at)], parsed<proto::Holder>(value));
  }
  letter_keepers_.clear();
  return scan(key::of(key::letter_keeper), "", [this](BytesView at, BytesView) {
    letter_keepers_.insert(key::last_number(at));
    return true;
  });
}

Status Records::set_letter_keeper(uint64_t queue, bool keeps_letters) {
  const Bytes at = key::of(key::letter_keeper, {queue});
  if (keeps_letters) return letter_keepers_.insert(queue).second ? add(at, "") : Status();
  return letter_keepers_.erase(queue) > 0 ? erase(at) : Status();
}

proto::Head& Records::change_head() {
  head_changed_ = true;
  return head_;
}

proto::Holder* Records::change_holder(uint64_t id) {
  const auto found = holders_.find(id);
  if (found == holders_.end()) return nullptr;
  changed_holders_.insert(id);
  return &found->second;
}

void Records::add_holder(uint64_t id, uint32_t node) {
  holders_[id].set_node(node);
  holders_[id].set_deliveries(std::max(holders_[id].deliveries(), head_.deliveries_from()));
  changed_holders_.insert(id);
}

Status Records::erase_holder(uint64_t id) {
  holders_.erase(id);
  changed_holders_.erase(id);
  return erase(key::holder(id));
}

Result<uint64_t> Records::id_of(const proto::QueueName& name) const {
  const Bytes at = key::name(name);
  uint64_t id = 0;
  if (const auto known = ids_.find(at); known != ids_.end()) {
    id = known->second;
  } else {
    TRY(const auto stored, get(at));
    id = decode_number(stored.value_or(""));
  }
  return name.id() == 0 || name.id() == id ? id : 0;
}

Result<proto::QueueInfo> Records::describe(uint64_t id) const {
  proto::QueueInfo info;
  TRY(*info.mutable_definition(), read<proto::Definition>(key::definition(id)));
  TRY(*info.mutable_state(), read<proto::QueueState>(key::state(id)));
  return info;
}

Result<Queue*> Records::change_queue(uint64_t id) {
  if (const auto found = queues_.find(id); found != queues_.end()) {
    changed_queues_.insert(id);
    return &found->second;
  }
  TRY(const auto definition, get(key::definition(id)));
  if (!definition) return nullptr;
  Queue queue;
  TRY(queue.definition, parsed<proto::Definition>(*definition));
  TRY(queue.state, read<proto::QueueState>(key::state(id)));
  TRY(const Pairs consumers, first_pairs(key::consumers(id), "", queue.state.consumers()));
  for (const auto& [at, value] : consumers) {
    TRY(const auto consumer, parsed<proto::Consumer>(value));
    queue.put_consumer(consumer);
  }
  queue.changed_consumers_.clear();
  ++loaded_since_eviction_;
  ids_[key::name(queue.definition.queue())] = id;
  changed_queues_.insert(id);
  return &(queues_[id] = std::move(queue));
}

Result<Queue*> Records::add_queue(proto::Definition definition) {
  const uint64_t id = std::max(head_.last_queue() + 1, definition.queue().id());
  change_head().set_last_queue(id);
  head_.set_queues(head_.queues() + 1);
  definition.mutable_queue()->set_id(id);
  TRY_STATUS(put(key::name(definition.queue()), varint_of(id)));
  TRY_STATUS(put(key::definition(id), definition.SerializeAsString()));
  TRY_STATUS(put(key::state(id), ""));
  return change_queue(id);
}

Status Records::erase_queue(Queue& queue) {
  ASSERT(queue.consumers().empty());
  const uint64_t id = queue.id();
  const Bytes name = key::name(queue.definition.queue());
  TRY_STATUS(save_queue(queue));
  change_head().set_queues(head_.queues() - 1);
  ids_.erase(name);
  changed_queues_.erase(id);
  queues_.erase(id);
  for (const Bytes& at : {name, key::definition(id), key::state(id)}) TRY_STATUS(erase(at));
  return {};
}

Status Records::save_queue(Queue& queue) {
  for (const ConsumerId id : std::exchange(queue.changed_consumers_, {})) {
    const Bytes at = key::consumer(queue.id(), id.holder, id.number);
    const auto found = queue.consumers_.find(id);
    TRY_STATUS(found != queue.consumers_.end() ? put(at, found->second.SerializeAsString()) : erase(at));
  }
  return put(key::state(queue.id()), queue.state.SerializeAsString());
}

Status Records::save() {
  if (std::exchange(head_changed_, false)) TRY_STATUS(put(key::head(), head_.SerializeAsString()));
  for (const uint64_t id : std::exchange(changed_holders_, {}))
    TRY_STATUS(put(key::holder(id), holders_.at(id).SerializeAsString()));
  for (const uint64_t id : std::exchange(changed_queues_, {})) TRY_STATUS(save_queue(queues_.at(id)));
  if (loaded_since_eviction_ < loaded_before_eviction + queues_.size() / 2) return {};
  loaded_since_eviction_ = 0;
  std::erase_if(queues_, [](const auto& each) { return each.second.consumers().empty(); });
  std::erase_if(ids_, [this](const auto& each) { return !queues_.contains(each.second); });
  return {};
}

Result<Bytes> Records::get_existing(BytesView at) const {
  TRY(auto stored, get(at));
  if (!stored) return fail(ErrorCode::corrupt, "a group of queues lacks its record {}", to_hex(at));
  return std::move(*stored);
}

Status Records::scan(const Bytes& prefix, BytesView from, const OrderedMap::Visit& visit) const {
  return map_.scan(std::max<BytesView>(prefix, from), after_prefix(prefix), visit);
}

Result<Records::Pairs> Records::first_pairs(const Bytes& prefix, BytesView from, size_t most) const {
  Pairs pairs;
  if (most == 0) return pairs;
  TRY_STATUS(scan(prefix, from, [&](BytesView at, BytesView value) {
    pairs.emplace_back(at, value);
    return pairs.size() < most;
  }));
  return pairs;
}

}  // namespace asterism::queues
