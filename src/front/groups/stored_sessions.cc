#include "front/groups/stored_sessions.h"

#include "engine/base/work.h"
#include "engine/cluster/defects.h"
#include "front/groups/group_set_format.h"

namespace asterism::group_set {

Result<std::optional<Bytes>> StoredSessions::apply_once(const BatchId& batch, uint64_t index,
                                                        const std::function<Bytes()>& execute) {
  const Bytes session_key = make_key(KeyKind::session, {batch.session});
  const Bytes outcomes_key = make_key(KeyKind::outcomes, {batch.session});
  Session session;
  TRY(const bool known, read_record(map_, session_key, session));
  if (!known) {
    TRY(const bool admitted, admit(batch));
    if (!admitted) return std::nullopt;
  } else if (batch.sequence < session.sequence()) {
    return std::nullopt;
  } else if (batch.sequence == session.sequence() && !defects_.has(defect::repeat_batch)) {
    return map_.get(outcomes_key);
  }

  Bytes outcomes = execute();
  spend_work(work_of_copy(outcomes.size()));
  session.set_sequence(batch.sequence);
  session.set_used(index);
  TRY_STATUS(map_.write(session_key, session.SerializeAsString()));
  TRY_STATUS(map_.write(outcomes_key, outcomes));
  return outcomes;
}

/// If this batch or a later one of its session was applied, that happened behind `since`. So the batch is new unless a
/// session was evicted that had been used behind `since`.
Result<bool> StoredSessions::admit(const BatchId& batch) {
  TRY(const uint64_t evicted, read_number(map_, make_key(KeyKind::evicted)));
  if (evicted > batch.since && !defects_.has(defect::revive_session)) return false;
  TRY_STATUS(make_room());
  return true;
}

Status StoredSessions::make_room() {
  size_t count = 0;
  uint64_t oldest = 0;
  uint64_t oldest_used = UINT64_MAX;
  Status parsed;
  TRY_STATUS(map_.scan(make_key(KeyKind::session), end_key(KeyKind::session), [&](BytesView key, BytesView value) {
    Session session;
    parsed = parse_into(value, session);
    ++count;
    if (session.used() < oldest_used) {
      oldest = number_in(key);
      oldest_used = session.used();
    }
    return parsed.has_value();
  }));
  TRY_STATUS(parsed);
  if (count < sessions_max) return {};
  TRY_STATUS(map_.write(make_key(KeyKind::session, {oldest}), std::nullopt));
  TRY_STATUS(map_.write(make_key(KeyKind::outcomes, {oldest}), std::nullopt));
  return map_.write(make_key(KeyKind::evicted), encode_number(oldest_used));
}

}  // namespace asterism::group_set
