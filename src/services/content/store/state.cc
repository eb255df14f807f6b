#include "services/content/store/state.h"

#include <algorithm>

#include "services/content/defects.h"

namespace asterism::content {

namespace {

constexpr size_t answer_bytes_max = 1 << 20, packs_at_once = 256;

Result<Bytes> pin_key(BytesView cid) {
  TRY(const Cid decoded, Cid::decode(cid));
  return key_of(KeyKind::pin, decoded.v1().bytes());
}

bool has_owner(const proto::Pin& pin, const Bytes& owner) {
  return std::ranges::find(pin.owners(), owner) != pin.owners().end();
}

}  // namespace

Result<proto::Outcome> ContentState::take(const proto::Command& command) {
  TRY_STATUS(read_record(map_, key_of(KeyKind::totals), totals_));
  totals_.set_tick(totals_.tick() + 1);
  now_us_ = command.now_us();
  proto::Outcome outcome;
  TRY_STATUS(take_kind(command, outcome));
  TRY_STATUS(map_.write(key_of(KeyKind::totals), totals_.SerializeAsString()));
  return outcome;
}

Status ContentState::take_kind(const proto::Command& command, proto::Outcome& outcome) {
  switch (command.kind_case()) {
    case proto::Command::kWrite:
      return write(command.write(), outcome);
    case proto::Command::kRenewSessions:
      return renew(command.renew_sessions());
    case proto::Command::kCollect:
      return collect(command.collect().touched_before_us(), outcome);
    case proto::Command::kCollectUnclaimedFrom:
      return collect_unclaimed(command.collect_unclaimed_from(), outcome);
    case proto::Command::kForgetPacks:
      return forget_packs(command.forget_packs());
    case proto::Command::kRemoveBlock:
      return remove_block(command.remove_block());
    case proto::Command::kSetKey:
      return set_key(command.set_key(), outcome);
    case proto::Command::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a command of an unknown kind");
}

// Writes.

Status ContentState::check_write(const proto::Write& write) const {
  if (write.session() != 0 && !write.opens()) {
    TRY(const std::optional<Bytes> session, map_.get(key_of(KeyKind::session, write.session())));
    if (!session)
      return fail(ErrorCode::closed, "the node was cut off for more than {} s while it added blocks: add them again",
                  session_lease / 1s);
  }
  for (const proto::Unpin& unpin : write.update().unpins()) TRY_STATUS(check_unpin(unpin));
  return {};
}

Status ContentState::open(const proto::Write& write) {
  if (write.opens()) {
    proto::Session session;
    session.set_began_tick(totals_.tick());
    session.set_claims(write.claims());
    session.set_renewed_us(now_us_);
    TRY_STATUS(map_.write(key_of(KeyKind::session, write.session()), session.SerializeAsString()));
  }
  proto::Pack pack;
  pack.set_session(write.session());
  for (const uint64_t id : write.new_packs()) {
    TRY_STATUS(map_.write(key_of(KeyKind::pack, id), pack.SerializeAsString()));
    TRY_STATUS(map_.write(key_of(KeyKind::empty_pack, id), ""));
  }
  return {};
}

Status ContentState::write(const proto::Write& write, proto::Outcome& outcome) {
  TRY_STATUS(check_write(write));
  TRY_STATUS(open(write));
  BlockIndex index = blocks();
  proto::Session session;
  TRY_STATUS(read_record(map_, key_of(KeyKind::session, write.session()), session));
  if (session.claims()) index.claim_for(write.session());
  for (const Bytes& hash : write.touches()) {
    TRY(const bool is_stored, index.touch(hash));
    outcome.add_touched(is_stored);
  }
  for (const proto::Stamp& query : write.stamp_queries()) {
    TRY(*outcome.add_stamps(), index.use_stamp(query));
  }
  for (const proto::Put& put : write.puts()) TRY_STATUS(index.put(put));
  for (const proto::Move& move : write.moves()) TRY_STATUS(index.move(move));
  TRY(const bool is_settling, index.settle(work_at_once));
  outcome.set_is_settling(is_settling);
  for (const proto::Stamp& stamp : write.stamps()) TRY_STATUS(index.put_stamp(stamp));
  if (write.has_update()) TRY_STATUS(update(write.update(), outcome));
  if (!write.closes() || !outcome.incomplete().empty() || outcome.is_conflict()) return {};
  return map_.write(key_of(KeyKind::session, write.session()), std::nullopt);
}

Status ContentState::renew(const proto::Command::Ids& sessions) {
  for (const uint64_t id : sessions.ids()) {
    proto::Session session;
    TRY(const bool is_open, read_record(map_, key_of(KeyKind::session, id), session));
    session.set_renewed_us(now_us_);
    if (is_open) TRY_STATUS(map_.write(key_of(KeyKind::session, id), session.SerializeAsString()));
  }
  return {};
}

// Pins, names and keys.

Status ContentState::update(const proto::Update& update, proto::Outcome& outcome) {
  for (const proto::Pin& wanted : update.pins()) {
    for (const Bytes& node : wanted.nodes()) {
      TRY(Cid cid, Cid::decode(node));
      if (wanted.is_direct() || defects_.has(defect::pin_root_alone)) cid.codec = codec::raw;
      TRY(const bool is_complete, blocks().is_complete(cid));
      if (!is_complete) outcome.set_incomplete(node);
      if (!is_complete) return {};
    }
  }
  if (!update.removes_request().empty()) {
    TRY(const std::optional<Bytes> request, map_.get(key_of(KeyKind::request, update.removes_request())));
    outcome.set_is_conflict(!request);
    if (!request) return {};
  }
  if (update.has_naming()) {
    const Bytes key = key_of(KeyKind::name, update.naming().id());
    proto::Name present;
    TRY(const bool exists, read_record(map_, key, present));
    outcome.set_is_conflict(update.naming().replaces() != present.record() && !defects_.has(defect::overwrite_names));
    if (outcome.is_conflict()) return {};
    if (!exists) totals_.set_names(totals_.names() + 1);
    TRY_STATUS(map_.write(key, update.naming().name().SerializeAsString()));
  }
  for (const proto::Unpin& each : update.unpins()) TRY_STATUS(unpin(each));
  for (const proto::Pin& each : update.pins()) TRY_STATUS(pin(each));
  return replace_request(update);
}

Status ContentState::replace_request(const proto::Update& update) {
  if (!update.removes_request().empty()) {
    TRY_STATUS(map_.write(key_of(KeyKind::request, update.removes_request()), std::nullopt));
    TRY_STATUS(map_.write(key_of(KeyKind::open_request, update.removes_request()), std::nullopt));
  }
  if (!update.has_request()) return {};
  const proto::PinRequest& request = update.request();
  if (!request.is_pinned() && request.failure().empty())
    TRY_STATUS(map_.write(key_of(KeyKind::open_request, request.id()), ""));
  return map_.write(key_of(KeyKind::request, request.id()), request.SerializeAsString());
}

/// A pin that exists gains the owner, and the name if there is one. It never turns from recursive into direct.
Status ContentState::pin(const proto::Pin& wanted) {
  TRY(const Bytes key, pin_key(wanted.cid()));
  proto::Pin pin;
  TRY(const bool exists, read_record(map_, key, pin));
  if (exists) {
    pin.set_is_direct(pin.is_direct() && wanted.is_direct());
    if (!wanted.name().empty()) pin.set_name(wanted.name());
    for (const Bytes& owner : wanted.owners())
      if (!has_owner(pin, owner)) pin.add_owners(owner);
    return map_.write(key, pin.SerializeAsString());
  }
  pin = wanted;
  pin.set_pinned_us(now_us_);
  for (const Bytes& node : pin.nodes()) {
    TRY(const Cid cid, Cid::decode(node));
    TRY_STATUS(blocks().hold(cid.hash));
  }
  totals_.set_pins(totals_.pins() + 1);
  return map_.write(key, pin.SerializeAsString());
}

Status ContentState::check_unpin(const proto::Unpin& unpin) const {
  if (unpin.may_be_absent()) return {};
  TRY(const Bytes key, pin_key(unpin.cid()));
  proto::Pin pin;
  TRY(const bool exists, read_record(map_, key, pin));
  if (!exists) return fail(ErrorCode::not_found, "not pinned or pinned indirectly");
  if (!unpin.owner().empty() && !has_owner(pin, unpin.owner()))
    return fail(ErrorCode::unauthorized, "the pin belongs to another role, and {} lacks DROP on pins", unpin.owner());
  return {};
}

Status ContentState::unpin(const proto::Unpin& unpin) {
  TRY(const Bytes key, pin_key(unpin.cid()));
  proto::Pin pin;
  TRY(const bool exists, read_record(map_, key, pin));
  if (!exists || (!unpin.owner().empty() && !has_owner(pin, unpin.owner()))) return {};
  if (!unpin.name().empty() && unpin.name() != pin.name()) return {};
  if (!unpin.owner().empty() && pin.owners_size() > 1) {
    pin.mutable_owners()->erase(std::ranges::find(pin.owners(), unpin.owner()));
    return map_.write(key, pin.SerializeAsString());
  }
  for (const Bytes& node : pin.nodes()) {
    TRY(const Cid cid, Cid::decode(node));
    TRY_STATUS(blocks().touch(cid.hash.bytes()));  // it is kept as long as a block that was just added
    TRY_STATUS(blocks().release(cid.hash, totals_.tick()));
  }
  totals_.set_pins(totals_.pins() - 1);
  return map_.write(key, std::nullopt);
}

Status ContentState::set_key(const proto::Command::SetKey& wanted, proto::Outcome& outcome) {
  const Bytes key = key_of(KeyKind::signing_key, wanted.key().name());
  const bool stores = !wanted.key().seed().empty();
  if (stores && !wanted.replaces()) {
    TRY(const bool exists, read_record(map_, key, *outcome.mutable_key()));
    if (exists) return {};
  }
  if (!wanted.removes().empty()) TRY_STATUS(map_.write(key_of(KeyKind::signing_key, wanted.removes()), std::nullopt));
  *outcome.mutable_key() = wanted.key();
  return stores ? map_.write(key, wanted.key().SerializeAsString()) : Status();
}

// Garbage.

Result<ContentState::Sessions> ContentState::survey_sessions() const {
  TRY(const Pairs stored, first_pairs(map_, key_of(KeyKind::session), SIZE_MAX));
  Sessions sessions;
  for (const auto& [id, value] : stored) {
    proto::Session session;
    TRY_STATUS(parse_into(value, session));
    // A session of a clock that was far ahead must not stay until that time.
    if (std::abs(now_us_ - session.renewed_us()) > session_lease / 1us) {
      sessions.expired.push_back(key_of(KeyKind::session, id));
      continue;
    }
    sessions.oldest_tick = std::min(sessions.oldest_tick, session.began_tick());
    if (!session.claims())
      sessions.oldest_tick_without_claims = std::min(sessions.oldest_tick_without_claims, session.began_tick());
  }
  return sessions;
}

Result<ContentState::Sessions> ContentState::end_expired_sessions() {
  TRY(Sessions sessions, survey_sessions());
  for (const Bytes& key : sessions.expired) TRY_STATUS(map_.write(key, std::nullopt));
  return sessions;
}

Status ContentState::collect(int64_t touched_before_us, proto::Outcome& outcome) {
  TRY(Sessions sessions, end_expired_sessions());
  if (defects_.has(defect::collect_during_sessions)) sessions.oldest_tick = UINT64_MAX;
  for (size_t work = 0; work < work_at_once; work += work_of_a_block) {
    TRY(const std::optional<Bytes> hash, blocks().first_garbage(sessions.oldest_tick, touched_before_us));
    if (!hash) return {};
    TRY(const size_t links, blocks().remove(*hash));
    outcome.add_collected(*hash);
    work += links;
  }
  return {};
}

/// The children that a removal releases queue behind their parent, so one pass finds them too.
Status ContentState::collect_unclaimed(Bytes from, proto::Outcome& outcome) {
  TRY(const Sessions sessions, end_expired_sessions());
  for (size_t work = 0; work < work_at_once; work += work_of_a_block) {
    TRY(const auto next, blocks().next_unheld(from, sessions.oldest_tick_without_claims));
    if (!next) return {};
    from = next->key + '\0';
    if (next->is_claimed) continue;
    TRY(const size_t links, blocks().remove(next->hash));
    outcome.add_collected(next->hash);
    work += links;
  }
  outcome.set_unclaimed_from(std::move(from));
  return {};
}

Status ContentState::remove_block(BytesView hash) {
  TRY(const proto::Block block, blocks().find(hash));
  if (!block.is_stored()) return fail(ErrorCode::not_found, "block was not found locally");
  if (block.holders() > 0)
    return fail(ErrorCode::already_exists, "pinned, or a stored block links to it: unpin or remove that first");
  TRY_STATUS(blocks().remove(hash));
  return {};
}

/// Only its session puts blocks into a pack, so one that is unused stays so.
Status ContentState::find_unused_packs(proto::Answer& answer) const {
  TRY(const Pairs sessions, first_pairs(map_, key_of(KeyKind::session), SIZE_MAX));
  Status status;
  const auto visit = [&](BytesView key, BytesView) {
    const uint64_t id = ByteReader(key.substr(1)).u64_be();
    proto::Pack pack;
    const Result<bool> found = read_record(map_, key_of(KeyKind::pack, id), pack);
    if (!found) status = fail(found.error());
    const Bytes session = key_of(KeyKind::session, pack.session()).substr(1);
    if (!std::ranges::binary_search(sessions, session, {}, &Pairs::value_type::first)) answer.add_packs(id);
    return found && static_cast<size_t>(answer.packs_size()) < packs_at_once;
  };
  TRY_STATUS(map_.scan(key_of(KeyKind::empty_pack), after_prefix(key_of(KeyKind::empty_pack)), visit));
  return status;
}

Status ContentState::forget_packs(const proto::Command::Ids& packs) {
  for (const uint64_t id : packs.ids()) {
    TRY_STATUS(map_.write(key_of(KeyKind::empty_pack, id), std::nullopt));
    TRY_STATUS(map_.write(key_of(KeyKind::pack, id), std::nullopt));
  }
  return {};
}

Result<bool> ContentState::has_garbage(int64_t now_us, int64_t touched_before_us) {
  now_us_ = now_us;
  TRY(const Sessions sessions, survey_sessions());
  TRY_STATUS(read_record(map_, key_of(KeyKind::totals), totals_));
  TRY(const std::optional<Bytes> hash, blocks().first_garbage(sessions.oldest_tick, touched_before_us));
  proto::Answer unused;
  TRY_STATUS(find_unused_packs(unused));
  return !sessions.expired.empty() || hash || unused.packs_size() > 0;
}

// Queries.

Status ContentState::locate(const proto::Question::Hashes& question, proto::Answer& answer) {
  size_t bytes = 0;
  for (const Bytes& hash : question.hashes()) {
    TRY(proto::Block block, blocks().find(hash));
    proto::Located& located = *answer.add_located();
    located.set_is_stored(block.is_stored());
    located.set_bytes(block.bytes());
    if (block.has_place()) *located.mutable_place() = std::move(*block.mutable_place());
    if (!block.is_stored() || block.has_place() || !question.with_data()) continue;
    TRY(std::optional<Bytes> data, map_.get(key_of(KeyKind::data, hash)));
    if (!data) return fail(ErrorCode::corrupt, "the bytes of block {} are missing", to_hex(hash));
    bytes += data->size();
    located.set_data(std::move(*data));
    if (bytes >= answer_bytes_max) break;
  }
  return {};
}

Status ContentState::inspect(const proto::Question::Nodes& question, proto::Answer& answer) {
  size_t bytes = 0;
  for (const Bytes& node : question.nodes()) {
    TRY(const Cid cid, Cid::decode(node));
    TRY(const std::optional<proto::Reading> reading, blocks().reading_of(cid));
    proto::Inspected& inspected = *answer.add_inspected();
    if (reading) *inspected.mutable_reading() = *reading;
    if (!reading || reading->missing() == 0) continue;
    TRY_STATUS(read_record(map_, key_of(KeyKind::links, node), *inspected.mutable_links()));
    bytes += inspected.links().ByteSizeLong();
    if (bytes >= answer_bytes_max) break;
  }
  return {};
}

Result<proto::Answer> ContentState::answer(const proto::Question& question) {
  proto::Answer answer;
  const auto add_pair = [&](BytesView key, BytesView value) {
    proto::Answer::Pair& pair = *answer.add_pairs();
    pair.set_key(Bytes(key));
    pair.set_value(Bytes(value));
    return static_cast<uint32_t>(answer.pairs_size()) < question.range().max();
  };
  switch (question.kind_case()) {
    case proto::Question::kLocate:
      TRY_STATUS(locate(question.locate(), answer));
      return answer;
    case proto::Question::kInspect:
      TRY_STATUS(inspect(question.inspect(), answer));
      return answer;
    case proto::Question::kUnusedPacks:
      TRY_STATUS(find_unused_packs(answer));
      return answer;
    case proto::Question::kRange:
      TRY_STATUS(map_.scan(question.range().from(), question.range().to(), add_pair));
      return answer;
    case proto::Question::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a query of an unknown kind");
}

}  // namespace asterism::content
