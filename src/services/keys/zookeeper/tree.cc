#include "services/keys/zookeeper/tree.h"

#include "engine/base/work.h"
#include "front/access/scram.h"
#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/defects.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/reads.h"
#include "services/keys/zookeeper/writes.h"

namespace asterism::keys::zookeeper {

namespace {

/// A session's id is this and the zxid that opened it. Tools read the highest byte as the number of a server.
constexpr int64_t first_session_id = int64_t{1} << 56;

proto::Outcome outcome_with(Code code) {
  proto::Outcome outcome;
  outcome.set_code(std::to_underlying(code));
  return outcome;
}

Status reply_to_reads(Reader& reader, const proto::Reads& reads, proto::Replies& replies) {
  for (const Bytes& frame : reads.requests()) {
    TRY(const Request request, Request::decode(frame));
    TRY(*replies.add_replies(), reader.read(reads.caller(), request));
    if (reader.work() >= round_bytes_wanted) break;
  }
  return {};
}

}  // namespace

Status Tree::load() {
  TRY(const std::optional<Bytes> stored, map_.get(key::head));
  TRY(head_, parsed<proto::Head>(stored.value_or("")));
  if (head_.format() > tree_format)
    return fail(ErrorCode::unsupported, "the znodes have format {}, which needs a later version", head_.format());
  changes_ = ChangeLog(head_.zxid());
  sessions_.clear();
  if (defects_.has(defect::forget_znode_owners)) return {};
  const key::Range range = key::all_sessions();
  bool is_whole = true;
  TRY_STATUS(map_.scan(range.from, range.to, [&](BytesView key, BytesView value) {
    is_whole = sessions_[key::id_in_session(key)].ParseFromArray(value.data(), static_cast<int>(value.size()));
    return is_whole;
  }));
  if (!is_whole) return fail(ErrorCode::corrupt, "a session of ZooKeeper's clients is malformed");
  return {};
}

Status Tree::commit(Draft draft) {
  Draft::Effects effects = std::move(draft).finish();
  for (const auto& [path, at_ms] : effects.reap_at_ms) TRY_STATUS(set_timer_(path, at_ms));
  std::vector<OrderedMap::Change> records;
  records.reserve(effects.records.size() + 1);
  while (!effects.records.empty()) {
    auto record = effects.records.extract(effects.records.begin());
    records.push_back({std::move(record.key()), std::move(record.mapped())});
    spend_work(1);
  }
  records.push_back({Bytes(key::head), effects.head.SerializeAsString()});
  TRY_STATUS(map_.apply(records));
  head_ = std::move(effects.head);
  changes_.append(std::move(effects.changes));
  return {};
}

Code Tree::check_session(const proto::Caller& caller) const {
  const auto found = sessions_.find(caller.session());
  if (found == sessions_.end()) return Code::session_expired;
  return found->second.attachment() == caller.attachment() ? Code::ok : Code::session_moved;
}

Result<proto::Outcome> Tree::take(const proto::Command& command, int64_t now_ms) {
  now_ms_ = now_ms;
  if (head_.format() == 0) TRY_STATUS(plant());
  TRY(proto::Outcome outcome, dispatch(command));
  outcome.set_zxid(head_.zxid());
  return outcome;
}

/// Creates the built-in znodes.
Status Tree::plant() {
  std::vector<OrderedMap::Change> records;
  for (const BytesView path : built_in_paths) {
    proto::Znode znode;
    for (const BytesView other : built_in_paths)
      if (other != root_path && parent_of(other) == path) znode.set_children(znode.children() + 1);
    znode.set_children_created(znode.children());
    if (path == "/zookeeper/config")
      znode.set_acl(to_jute(std::vector{AclEntry{.permissions = may::read, .scheme = "world", .id = "anyone"}}));
    records.push_back({key::znode(path), znode.SerializeAsString()});
  }
  head_.set_format(tree_format);
  head_.set_znodes(records.size());
  records.push_back({Bytes(key::head), head_.SerializeAsString()});
  return map_.apply(records);
}

Result<proto::Outcome> Tree::dispatch(const proto::Command& command) {
  switch (command.kind_case()) {
    case proto::Command::kAttach:
      return attach(command.attach());
    case proto::Command::kWrite:
      return write(command.write());
    case proto::Command::kExpire:
      // A later leader may have renewed the session since an earlier one found it overdue.
      if (command.expire().timekeeper() != head_.timekeeper()) return proto::Outcome();
      return end_session(command.expire().session());
    case proto::Command::kTakeOver:
      return take_over(command.take_over());
    case proto::Command::kReap:
      return reap(command.reap());
    case proto::Command::kSweep:
      return sweep(command.sweep());
    case proto::Command::kRestore:
      return restore(command.restore());
    case proto::Command::KIND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "a command of an unknown kind");
}

Result<proto::Outcome> Tree::attach(const proto::Command::Attach& wanted) {
  // The client has seen another history, and must not take this one for its continuation.
  if (wanted.seen_zxid() > head_.zxid()) return outcome_with(Code::connection_loss);
  Draft draft = begin();
  int64_t id = wanted.session();
  proto::Session session;
  if (id == 0) {
    if (sessions_.size() >= sessions_max) return outcome_with(Code::system_error);
    id = first_session_id + draft.zxid();
    session.set_password(wanted.password());
    session.set_timeout_ms(wanted.timeout_ms());
  } else {
    const auto found = sessions_.find(id);
    if (found == sessions_.end() || !equal_in_constant_time(found->second.password(), wanted.password()))
      return outcome_with(Code::session_expired);
    session = found->second;
  }
  session.set_attachment(draft.zxid());
  session.set_writes(0);
  draft.put_session(id, &session);
  TRY_STATUS(commit(std::move(draft)));
  sessions_[id] = session;
  proto::Outcome outcome;
  outcome.set_session_id(id);
  *outcome.mutable_session() = std::move(session);
  return outcome;
}

Result<proto::Outcome> Tree::write(const proto::Command::Write& wanted) {
  const proto::Caller& caller = wanted.caller();
  if (const Code code = check_session(caller); code != Code::ok) return outcome_with(code);
  proto::Session session = sessions_.at(caller.session());
  // An earlier write of the connection was lost, so none of its later ones may take effect.
  if (wanted.number() != session.writes()) return outcome_with(Code::connection_loss);
  TRY(const Request request, Request::decode(wanted.request()));
  if (request.op == Op::close_session) return end_session(caller.session());

  Draft attempt = begin();
  TRY(Written written, apply_write(attempt, caller, request));
  const bool is_dropped = written.has_failed && !defects_.has(defect::keep_failed_multi);
  Draft draft = is_dropped ? begin() : std::move(attempt);
  session.set_writes(session.writes() + 1);
  draft.put_session(caller.session(), &session);
  TRY_STATUS(commit(std::move(draft)));
  sessions_[caller.session()] = std::move(session);
  proto::Outcome outcome = outcome_with(written.code);
  outcome.set_body(std::move(written.body));
  return outcome;
}

Result<proto::Outcome> Tree::end_session(int64_t id) {
  if (!sessions_.contains(id)) return proto::Outcome();  // it was closed while its expiry was in flight
  Draft draft = begin();
  TRY_STATUS(draft.remove_ephemerals(id));
  draft.put_session(id, nullptr);
  TRY_STATUS(commit(std::move(draft)));
  sessions_.erase(id);
  return proto::Outcome();
}

Result<proto::Outcome> Tree::take_over(uint64_t timekeeper) {
  Draft draft = begin();
  draft.head().set_timekeeper(timekeeper);
  TRY_STATUS(commit(std::move(draft)));
  return proto::Outcome();
}

Result<proto::Outcome> Tree::reap(BytesView path) {
  Draft draft = begin();
  TRY(const std::optional<proto::Znode> znode, draft.find(path));
  // The deletion of its last child sets the timer again.
  if (!znode || znode->children() > 0 || is_built_in(path)) return proto::Outcome();
  const bool is_used_container = znode->is_container() && znode->children_created() > 0;
  const bool has_run_out = znode->ttl_ms() > 0 && now_ms_ >= znode->modified_ms() + znode->ttl_ms();
  if (is_used_container || has_run_out)
    TRY_STATUS(draft.remove(path, *znode));
  else
    draft.schedule_reaping(path, *znode);
  TRY_STATUS(commit(std::move(draft)));
  return proto::Outcome();
}

Result<proto::Outcome> Tree::sweep(const proto::Command::Sweep& wanted) {
  key::Range range = key::all_znodes();
  range.from = std::max(range.from, wanted.from());
  TRY(ZnodePage page, read_page(map_, range, sweep_znodes_max));
  Draft draft = begin();
  for (const proto::WholeZnode& each : page.znodes) {
    if (is_built_in(each.path()) || each.znode().children() > 0) continue;
    if (wanted.deletes_leaves())
      TRY_STATUS(draft.remove(each.path(), each.znode()));
    else
      draft.schedule_reaping(each.path(), each.znode());
  }
  TRY_STATUS(commit(std::move(draft)));
  proto::Outcome outcome;
  outcome.set_rest(std::move(page.rest));
  return outcome;
}

Result<proto::Outcome> Tree::restore(const proto::Command::Restore& wanted) {
  Draft draft = begin();
  for (const proto::WholeZnode& saved : wanted.znodes()) TRY_STATUS(draft.restore(saved));
  TRY_STATUS(commit(std::move(draft)));
  return proto::Outcome();
}

Result<std::optional<proto::Answer>> Tree::answer(const proto::Question& question, const Renew& renew) const {
  if (question.has_waits_for_change_after() && changes_.latest() <= question.waits_for_change_after())
    return std::nullopt;
  proto::Answer answer;
  *answer.mutable_head() = head_;
  answer.set_sessions(sessions_.size());
  if (question.has_changes_after()) changes_.tell_after(question.changes_after(), answer);
  Reader reader(map_, head_, defects_);
  if (question.has_browse()) TRY_STATUS(reader.browse(question.browse(), answer));
  for (const proto::Reads& reads : question.reads()) {
    if (reader.work() >= round_bytes_wanted) break;
    proto::Replies& replies = *answer.add_replies();
    Code code = check_session(reads.caller());
    if (code == Code::ok && !renew(reads.caller().session())) code = Code::connection_loss;
    // A znode that cannot be read ends its reader's connection, and not the round of all others.
    if (code == Code::ok && !reply_to_reads(reader, reads, replies)) code = Code::connection_loss;
    if (code != Code::ok) replies.clear_replies();
    replies.set_session_code(std::to_underlying(code));
  }
  return answer;
}

}  // namespace asterism::keys::zookeeper
