#include "services/keys/redis/machine.h"

#include "engine/base/parse_proto.h"
#include "engine/base/proto_fields.h"
#include "engine/base/work.h"
#include "services/keys/commands/channels.h"
#include "services/keys/commands/follow.h"
#include "services/keys/commands/key_rows.h"
#include "services/keys/commands/replay.h"
#include "services/keys/commands/waiters.h"
#include "services/keys/defects.h"
#include "services/keys/redis/pieces.h"
#include "services/keys/resp/request.h"
#include "services/keys/store/layout.h"

namespace asterism::keys {

namespace {

constexpr size_t answers_bytes_wanted = 512 << 10, cleared_at_once = 10'000;

Bytes holder_timer(uint64_t holder) { return layout::of('o', {holder}); }
Bytes pieces_timer(uint64_t id) { return layout::of(layout::piece_kind, {id}); }

}  // namespace

Settings configured(Settings settings, const proto::Configure& change) {
  if (change.has_bytes_max()) settings.bytes_max = change.bytes_max();
  if (change.has_policy())
    settings.policy = static_cast<EvictionPolicy>(change.policy() % eviction_policy_names.size());
  if (change.has_events()) settings.events = change.events();
  return settings;
}

Machine::Machine(const Context& context, const Shared& shared)
    : GroupMachine(context),
      shared_(shared),
      defects_(context.defects),
      store_(context.store),
      records_(map(), shared.cache),
      uses_(shared.uses_bytes / (context.number == standalone_group ? 1 : root_groups)) {
  committer_.uses = &uses_;
  committer_.on_discard = shared.on_discard;
  records_.on_write = shared.on_write;
}

Status Machine::load() {
  if (shared_.on_write) shared_.on_write({});
  records_.forget();
  has_unsaved_head_ = false;
  TRY(const std::optional<Bytes> token, records_.get(layout::restoring()));
  restoring_ = token ? layout::number_in(*token, 0) : 0;
  TRY(const std::optional<Bytes> head, records_.get(layout::head()));
  TRY(head_, head && !defects_.has(defect::forget_key_counts) ? Head::decode(*head) : Head());
  report_limit();
  return {};
}

void Machine::report_limit() {
  store_.change_cache_limit(reported_limit_bytes_, head_.settings.bytes_max);
  reported_limit_bytes_ = head_.settings.bytes_max;
}

Status Machine::check_whole() const {
  if (restoring_ == 0) return {};
  return fail(ErrorCode::unavailable,
              "the keys are being restored; if that was interrupted, run asterism restore again with --replace");
}

Status Machine::commit(Keyspace& keys) {
  has_unsaved_head_ |= keys.head.version != head_.version;
  return committer_.commit(keys);
}

Status Machine::end_entry() {
  if (std::exchange(committer_.has_replaced_database, false) && shared_.on_write) shared_.on_write({});
  const uint64_t version = head_.version;
  TRY_STATUS(committer_.invalidate_changed(entry_ms()));
  has_unsaved_head_ |= head_.version != version;
  const Settings& settings = head_.settings;
  if (settings.bytes_max != reported_limit_bytes_) report_limit();
  if (settings.bytes_max != 0 && head_.stored_bytes > eviction::high_bytes(settings) &&
      eviction::evictable_keys(head_) > 0)
    shared_.on_nearly_full(number());
  return save_head();
}

/// A restore, an import and an export that follows each know the groups that they have begun with.
std::string_view Machine::split_obstacle() const {
  if (restoring_ != 0) return "it is being restored";
  if (head_.settings.expiry_held_until_ms > entry_ms()) return "keys import --follow writes into it";
  return head_.settings.is_tracked ? "keys export --follow reads it" : "";
}

Status Machine::keep_own_half(bool) {
  Keyspace keys(records_, head_, entry_ms());
  TRY_STATUS(keep_own_slots(keys));
  TRY_STATUS(commit(keys));
  return schedule_tidying();
}

/// The map is that of a group with these slots and more. Its maxmemory shrinks with them.
Status Machine::keep_own_slots(Keyspace& keys) {
  const SlotRange own = SlotRange::of(number(), depth());
  const uint32_t parts = std::max(SlotRange::of(number(), keys.head).size() / own.size(), 1U);
  keys.head.settings.bytes_max = (keys.head.settings.bytes_max + parts - 1) / parts;
  return keys.keep_slots(own.first, own.end);
}

Status Machine::save_head() {
  if (!std::exchange(has_unsaved_head_, false)) return {};
  shared_.room.note_change();
  return records_.write(layout::head(), head_.encode());
}

Status Machine::schedule_tidying() {
  const std::optional<uint64_t> due_ms = Keyspace::next_tidying_ms(head_);
  if (!due_ms) return {};
  proto::Entry tidy;
  tidy.set_tidy(true);
  // A timer that is due within this entry would leave clients no turn.
  const auto due_us = static_cast<int64_t>(std::min<uint64_t>(*due_ms, INT64_MAX / 1000)) * 1000;
  return set_timer("tidy", {std::max(due_us, now().us + 1)}, tidy.SerializeAsString());
}

Result<Bytes> Machine::take(BytesView command) {
  const std::optional<uint64_t> tidying = Keyspace::next_tidying_ms(head_);
  Result<Bytes> outcome;
  bool has_tidied = false;
  if (ProtoReader kind(command); kind.next() && kind.number() == proto::Entry::kCallsFieldNumber) {
    TRY_STATUS(check_whole());
    outcome = take_calls(kind.bytes());
  } else {
    proto::Entry entry;
    TRY_STATUS(parse_into(command, entry));
    spend_work(work_of_copy(command.size()));
    if (entry.has_restore()) return take_restore(entry.restore());
    TRY_STATUS(check_whole());
    outcome = take_other(entry);
    has_tidied = entry.has_tidy();
  }
  if (has_tidied || Keyspace::next_tidying_ms(head_) != tidying) TRY_STATUS(schedule_tidying());
  return outcome;
}

Stage Machine::write_stage(Stage::Room room) {
  return {.map = records_,
          .head = head_,
          .now_ms = entry_ms(),
          .group = number(),
          .mode = Stage::Mode::write,
          .room = room,
          .commit = [this](Keyspace& keys) { return committer_.commit_within_limit(keys); },
          .level = level(),
          .on_costly =
              [this] {
                if (replay::ends_costly_entries(level())) end_batch();
              },
          .counts = &committer_.counts,
          .uses = &uses_};
}

Result<Bytes> Machine::take_calls(BytesView bytes) {
  TRY(Calls calls, Calls::in(bytes));
  if (calls.uploaded_pieces == 0) return run_logged(calls);
  TRY(const Bytes requests, take_pieces(calls.upload, calls.uploaded_pieces));
  resp::unpack(requests, calls.requests);
  return run_logged(calls);
}

Result<Bytes> Machine::take_follow(const proto::Follow& follow) {
  has_unsaved_head_ = true;
  return follow::take(write_stage(Stage::Room::large), follow).encode();
}

/// Joins and removes them.
Result<Bytes> Machine::take_pieces(uint64_t id, uint64_t count) {
  claim_much_memory();
  Result<Bytes> whole = pieces::join(records_, id, count);
  TRY_STATUS(drop_pieces(id, count));
  return whole;
}

Status Machine::expire_pieces_later(uint64_t id, uint64_t count) {
  proto::Entry drop;
  drop.mutable_drop_pieces()->set_id(id);
  drop.mutable_drop_pieces()->set_index(count);
  return set_timer(pieces_timer(id), {now().us + pieces::lifetime / 1us}, drop.SerializeAsString());
}

Status Machine::drop_pieces(uint64_t id, uint64_t count) {
  shared_.room.note_change();
  TRY_STATUS(cancel_timer(pieces_timer(id)));
  return pieces::remove(records_, id, count);
}

Result<Bytes> Machine::run_logged(const Calls& calls) {
  hot_keys_.note(calls, shared_.clock.now());
  // A large reply is stored until its node has fetched it.
  const bool has_room = replay::allows_large_replies(level()) && !calls.wants_small_reply && !calls.lacks_disk;
  const uint64_t version = head_.version;
  Outcome outcome;
  committer_.quiet_writer = calls.quiet_writer;
  committer_.has_invalidations = false;
  run_calls(write_stage(has_room ? Stage::Room::large : Stage::Room::small), calls, outcome);
  committer_.quiet_writer = 0;
  outcome.has_invalidations = committer_.has_invalidations;
  has_unsaved_head_ |= head_.version != version;
  if (has_room && outcome.replies.size() > reply_bytes_max) {
    outcome.stored_pieces = pieces::count_for(outcome.replies.size());
    TRY_STATUS(expire_pieces_later(calls.seed, outcome.stored_pieces));
    TRY_STATUS(pieces::store(records_, calls.seed, std::exchange(outcome.replies, {})));
  }
  return outcome.encode();
}

Result<Bytes> Machine::take_other(const proto::Entry& entry) {
  if (entry.has_subscribe()) return take_subscribe(entry.subscribe());
  if (entry.has_follow()) return take_follow(entry.follow());
  if (entry.has_sink_calls()) return take_sink_calls(entry.sink_calls());
  if (entry.has_uploaded_follow()) {
    TRY(Bytes packed, take_pieces(entry.uploaded_follow().id(), entry.uploaded_follow().index()));
    proto::Follow follow;
    TRY_STATUS(parse_into(ByteReader(std::exchange(packed, {})).sized(), follow));
    spend_work(work_of_copy(follow.ByteSizeLong()));
    return take_follow(follow);
  }
  if (entry.has_evict()) {
    has_unsaved_head_ = true;
    TRY_STATUS(committer_.evict(entry.evict(), entry_ms()));
    return Bytes();
  }
  if (entry.has_piece()) {
    const proto::Piece& piece = entry.piece();
    TRY_STATUS(expire_pieces_later(piece.id(), piece.index() + 1));
    TRY_STATUS(records_.write(layout::piece(piece.id(), piece.index()), piece.bytes()));
    return Bytes();
  }
  if (entry.has_drop_pieces()) {
    TRY_STATUS(drop_pieces(entry.drop_pieces().id(), entry.drop_pieces().index()));
    return Bytes();
  }
  Keyspace keys(records_, head_, entry_ms());
  if (entry.has_tidy()) {
    TRY_STATUS(keys.tidy(replay::sweeps_expired_keys(level())));
  } else if (entry.has_drop_holder()) {
    TRY_STATUS(channels::drop_holder(keys, entry.drop_holder()));
    TRY_STATUS(cancel_timer(holder_timer(entry.drop_holder())));
    notify(channels::subject);
  } else if (entry.has_configure()) {
    // Its maxmemory is that of a group which has not split.
    proto::Configure change = entry.configure();
    if (change.has_bytes_max()) change.set_bytes_max((change.bytes_max() + (1U << depth()) - 1) >> depth());
    TRY_STATUS(keys.configure(configured(head_.settings, change)));
  } else if (entry.has_leave()) {
    TRY_STATUS(waiters::leave(keys, entry.leave()));
  } else {
    return fail(ErrorCode::unsupported, "an entry of an unknown kind");
  }
  TRY_STATUS(commit(keys));
  return Bytes();
}

Result<Bytes> Machine::take_subscribe(const proto::Subscribe& change) {
  Keyspace keys(records_, head_, entry_ms());
  TRY(const uint64_t last_message, channels::subscribe(keys, change));
  proto::Entry drop;
  drop.set_drop_holder(change.holder());
  TRY_STATUS(set_timer(holder_timer(change.holder()), {now().us + holder_lease / 1us}, drop.SerializeAsString()));
  TRY_STATUS(commit(keys));
  proto::Outcome outcome;
  outcome.set_last_message(last_message);
  return outcome.SerializeAsString();
}

Result<Bytes> Machine::take_sink_calls(const proto::SinkCalls& sink) {
  const Bytes writer = layout::sink_writer(sink.writer());
  TRY(const std::optional<Bytes> applied, records_.get(writer));
  if (applied && ByteReader(*applied).varint() >= sink.end()) return Bytes();
  TRY(const Calls calls, Calls::in(sink.calls()));
  TRY(const Bytes encoded, run_logged(calls));
  Outcome outcome;
  TRY_STATUS(outcome.decode(encoded));
  // The other replies are numbers.
  const size_t refusal = outcome.replies.find('-');
  if (refusal != Bytes::npos)
    return outcome.replies.substr(refusal + 1, outcome.replies.find('\r', refusal) - refusal - 1);
  Bytes end;
  ByteWriter(end).varint(sink.end());
  TRY_STATUS(records_.write(writer, std::move(end)));
  return Bytes();
}

/// Returns the key to go on from, which is empty at the end.
Result<Bytes> Machine::clear_some(BytesView from) {
  std::vector<OrderedMap::Change> removals;
  TRY_STATUS(records_.scan(from, "\xff", [&](BytesView key, BytesView) {
    if (key != layout::restoring()) removals.push_back({Bytes(key), std::nullopt});
    return removals.size() < cleared_at_once;
  }));
  TRY_STATUS(records_.apply(removals));
  return removals.empty() ? Bytes() : removals.back().key;
}

Result<Bytes> Machine::take_restore(const proto::Restore& restore) {
  TRY_STATUS(save_head());
  // The head is cleared with the other records, so the mark of the restore keeps its version.
  TRY(const std::optional<Bytes> mark, records_.get(layout::restoring()));
  const uint64_t old_version = mark ? ByteReader(layout::rest_in(*mark, 1)).u64_be() : head_.version;
  if (restore.step() == proto::Restore::BEGIN) {
    restoring_ = restore.token();
    TRY_STATUS(records_.write(layout::restoring(), layout::of('r', {restoring_, old_version})));
    return Bytes();
  }
  if (restore.token() != restoring_) return fail(ErrorCode::already_exists, "another restore of the keys has begun");
  if (restore.step() == proto::Restore::CLEAR) return clear_some(restore.from());
  for (const proto::Pair& pair : restore.pairs())
    if (pair.key() != layout::restoring() && !pair.key().starts_with(layout::piece_kind))
      TRY_STATUS(records_.write(pair.key(), pair.value()));
  if (restore.step() == proto::Restore::PUT) return Bytes();

  TRY_STATUS(records_.write(layout::restoring(), std::nullopt));
  TRY_STATUS(load());
  // WATCH and WAIT rely on versions that never fall.
  head_.version = std::max(head_.version, old_version);
  // The subscribers of that time are gone.
  Keyspace keys(records_, head_, entry_ms());
  TRY_STATUS(keys.flush(channels_database));
  keys.head.settings.is_tracked = false;
  if (depth() > 0) TRY_STATUS(keep_own_slots(keys));
  TRY_STATUS(commit(keys));
  has_unsaved_head_ = true;
  TRY_STATUS(schedule_tidying());
  notify(Keyspace::any_subject);
  notify(channels::subject);
  return Bytes();
}

OutcomePtr Machine::read(const Calls& calls, Stage::Mode mode, Stage::Room room,
                         std::function<void()> on_costly) const {
  if (mode == Stage::Mode::read) hot_keys_.note(calls, shared_.clock.now());
  const Stage stage{.map = records_,
                    .head = head_,
                    .now_ms = clock_ms(),
                    .group = number(),
                    .mode = mode,
                    .room = calls.wants_small_reply ? Stage::Room::small : room,
                    .on_costly = std::move(on_costly),
                    .counts = mode == Stage::Mode::read ? &committer_.counts : nullptr,
                    .uses = &uses_};
  auto outcome = std::make_unique<Outcome>();
  run_calls(stage, calls, *outcome);
  return outcome;
}

Result<Bytes> Machine::answer_reads(BytesView reads) const {
  Bytes answer;
  bool was_costly = false;
  ProtoReader field(reads);
  while (field.next()) {
    TRY(const Calls calls, Calls::in(field.bytes()));
    const Bytes outcome = read(calls, Stage::Mode::read, Stage::Room::on_request, [&] { was_costly = true; })->encode();
    append_fields(answer, [&](auto& out) { out.item(proto::Outcomes::kOutcomesFieldNumber, outcome); });
    if (answer.size() >= answers_bytes_wanted || was_costly || !spend_work(1)) break;
  }
  if (field.failed()) return fail(ErrorCode::corrupt, "a malformed question");
  return answer;
}

Result<std::optional<Bytes>> Machine::answer_is_ready(BytesView bytes) const {
  TRY(const Calls calls, Calls::in(bytes));
  const OutcomePtr outcome = read(calls, Stage::Mode::trial);
  Bytes ahead;
  if (outcome->block == nullptr) return ahead;
  if (outcome->block->ahead() == calls.seen_ahead) return std::nullopt;
  ByteWriter(ahead).varint(outcome->block->ahead());
  return ahead;
}

Result<Bytes> Machine::answer_statistics() const {
  Keyspace keys(records_, head_, clock_ms());
  TRY(const uint64_t used_bytes, eviction::used_bytes(keys));
  const KeyCounts& counts = committer_.counts;
  proto::Statistics statistics;
  statistics.set_head(head_.encode());
  statistics.set_used_bytes(used_bytes);
  statistics.set_hits(counts.hits);
  statistics.set_misses(counts.misses);
  statistics.set_expired(counts.expired);
  statistics.set_evicted(counts.evicted);
  return statistics.SerializeAsString();
}

Result<std::optional<Bytes>> Machine::answer(BytesView bytes) const {
  TRY_STATUS(check_whole());
  ProtoReader kind(bytes);
  if (!kind.next()) return fail(ErrorCode::corrupt, "a malformed question");
  switch (kind.number()) {
    case proto::Question::kReads:
      return answer_reads(kind.bytes());
    case proto::Question::kIsReady:
      return answer_is_ready(kind.bytes());
    case proto::Question::kMessages: {
      proto::MessagesAfter wanted;
      TRY_STATUS(parse_into(kind.bytes(), wanted));
      Keyspace keys(records_, head_, clock_ms());
      TRY(const auto messages, channels::messages_after(keys, wanted));
      return messages ? std::optional(messages->SerializeAsString()) : std::nullopt;
    }
    case proto::Question::kHead:
      return head_.encode();
    case proto::Question::kStatistics:
      return answer_statistics();
    case proto::Question::kPiece: {
      proto::Piece wanted;
      TRY_STATUS(parse_into(kind.bytes(), wanted));
      return pieces::read(records_, wanted.id(), wanted.index());
    }
    case proto::Question::kRows: {
      proto::RowsQuestion wanted;
      TRY_STATUS(parse_into(kind.bytes(), wanted));
      Keyspace keys(records_, head_, clock_ms());
      TRY(const proto::RowsAnswer rows, read_key_rows(keys, wanted));
      return rows.SerializeAsString();
    }
    case proto::Question::kVictims: {
      Keyspace keys(records_, head_, clock_ms());
      if (head_.settings.bytes_max == 0) return Bytes();
      TRY(const proto::Victims victims, eviction::choose_ahead(keys, hand_, uses_));
      return victims.SerializeAsString();
    }
    default:
      return fail(ErrorCode::unsupported, "a question of an unknown kind");
  }
}

}  // namespace asterism::keys
