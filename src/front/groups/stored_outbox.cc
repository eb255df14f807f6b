#include "front/groups/stored_outbox.h"

#include "engine/cluster/defects.h"
#include "front/groups/group_set_format.h"

namespace asterism::group_set {

Status StoredOutbox::load() {
  targets_.clear();
  Status parsed;
  TRY_STATUS(map_.scan(make_key(KeyKind::lane), end_key(KeyKind::lane), [&](BytesView key, BytesView value) {
    Lane lane;
    parsed = parse_into(value, lane);
    if (lane.delivered() < lane.added()) targets_.insert(static_cast<uint32_t>(number_in(key)));
    return parsed.has_value();
  }));
  return parsed;
}

Status StoredOutbox::add(uint32_t target, BytesView command, uint64_t bytes_max) {
  TRY_STATUS(check_size("a command that is handed over", command));
  Bytes lane_key = make_key(KeyKind::lane, {target});
  Lane lane;
  TRY_STATUS(read_record(map_, lane_key, lane));
  if (lane.bytes() + weight_of(command) > bytes_max)
    return fail(ErrorCode::overloaded, "{} commands wait for group {}", lane.added() - lane.delivered(), target);
  lane.set_added(lane.added() + 1);
  lane.set_bytes(lane.bytes() + weight_of(command));
  targets_.insert(target);
  TRY_STATUS(map_.write(make_key(KeyKind::outgoing, {target, lane.added()}), Bytes(command)));
  return map_.write(std::move(lane_key), lane.SerializeAsString());
}

Result<Lane> StoredOutbox::lane_to(uint32_t target) const {
  Lane lane;
  TRY_STATUS(read_record(map_, make_key(KeyKind::lane, {target}), lane));
  return lane;
}

Status StoredOutbox::list_waiting(Reply& reply) const {
  for (const uint32_t target : targets_) {
    Waiting& waiting = *reply.add_outbox();
    waiting.set_target(target);
    TRY_STATUS(read_record(map_, make_key(KeyKind::lane, {target}), *waiting.mutable_lane()));
  }
  return {};
}

Status StoredOutbox::read(uint32_t target, Delivery& delivery) const {
  Lane lane;
  TRY_STATUS(read_record(map_, make_key(KeyKind::lane, {target}), lane));
  delivery.set_first(lane.delivered() + 1);
  const uint64_t last = std::min(lane.added(), lane.delivered() + entry_commands_max);
  const Bytes from = make_key(KeyKind::outgoing, {target, delivery.first()});
  const Bytes to = make_key(KeyKind::outgoing, {target, last + 1});
  size_t bytes = 0;
  return map_.scan(from, to, [&](BytesView, BytesView command) {
    delivery.add_commands(command.data(), command.size());
    bytes += command.size();
    return bytes < entry_bytes_wanted;
  });
}

Status StoredOutbox::remove(uint32_t target, uint64_t through) {
  Bytes lane_key = make_key(KeyKind::lane, {target});
  Lane lane;
  TRY_STATUS(read_record(map_, lane_key, lane));
  if (through <= lane.delivered()) return {};
  std::vector<OrderedMap::Change> changes;
  const Bytes from = make_key(KeyKind::outgoing, {target, lane.delivered() + 1});
  const Bytes to = make_key(KeyKind::outgoing, {target, through + 1});
  TRY_STATUS(map_.scan(from, to, [&](BytesView key, BytesView command) {
    changes.push_back({Bytes(key), std::nullopt});
    lane.set_bytes(lane.bytes() - weight_of(command));
    return true;
  }));
  lane.set_delivered(through);
  // The target is ahead only if this group has lost data. It would take the next commands for old ones.
  lane.set_added(std::max(lane.added(), through));
  if (lane.delivered() == lane.added()) targets_.erase(target);
  changes.push_back({std::move(lane_key), lane.SerializeAsString()});
  return map_.apply(changes);
}

/// The source sends from its first command without a receipt, so there is a gap only if this group has lost data.
Result<uint64_t> StoredOutbox::receive(const Delivery& delivery, const std::function<void(BytesView)>& execute) {
  Bytes key = make_key(KeyKind::received, {delivery.source()});
  TRY(uint64_t received, read_number(map_, key));
  uint64_t sequence = delivery.first();
  for (const Bytes& command : delivery.commands()) {
    if (sequence > received || defects_.has(defect::repeat_hand_over)) execute(command);
    received = std::max(received, sequence);
    ++sequence;
  }
  TRY_STATUS(map_.write(std::move(key), encode_number(received)));
  return received;
}

}  // namespace asterism::group_set
