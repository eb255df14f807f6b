#include "services/keys/zookeeper/reads.h"

#include "engine/base/work.h"
#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/defects.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"
#include "services/keys/zookeeper/watches.h"

namespace asterism::keys::zookeeper {

namespace {

/// What Reader::work() counts for a key that was visited.
constexpr size_t work_of_key = 32;

proto::Reply refused_read(Code code) {
  proto::Reply reply;
  reply.set_code(std::to_underlying(code));
  return reply;
}

proto::Reply reply_with(Bytes body) {
  proto::Reply reply;
  reply.set_body(std::move(body));
  return reply;
}

void ask_for_watch(proto::Reply& reply, WatchKind kind, BytesView path) {
  if (!is_valid_path(path)) return;  // no znode will ever have it
  proto::Reply::Watch& watch = *reply.add_watches();
  watch.set_kind(std::to_underlying(kind));
  watch.set_path(Bytes(path));
}

proto::Reply reply_to_add_watch(const Request& request) {
  const bool is_recursive = request.watch_mode == WatchMode::recursive;
  if (!is_valid_path(request.path) || (!is_recursive && request.watch_mode != WatchMode::persistent))
    return refused_read(Code::bad_arguments);
  proto::Reply reply = reply_with(to_jute(Code::ok));
  ask_for_watch(reply, is_recursive ? WatchKind::recursive : WatchKind::persistent, request.path);
  return reply;
}

/// What happened to a watched znode behind the zxid. `existed`: when the watch was set.
std::optional<EventType> missed_event(WatchKind kind, bool existed, const std::optional<proto::Znode>& znode,
                                      int64_t zxid) {
  if (!existed) return znode ? std::optional(EventType::created) : std::nullopt;
  if (!znode) return EventType::deleted;
  if (kind == WatchKind::data && znode->modified_zxid() > zxid) return EventType::data_changed;
  if (kind == WatchKind::children && znode->children_zxid() > zxid) return EventType::children_changed;
  return std::nullopt;
}

}  // namespace

Result<proto::Reply> Reader::read(const proto::Caller& caller, const Request& request) {
  TRY(proto::Reply reply, reply_to(caller, request));
  work_ += work_of_key + reply.ByteSizeLong();
  return reply;
}

Result<proto::Reply> Reader::reply_to(const proto::Caller& caller, const Request& request) {
  switch (request.op) {
    case Op::ping:
      return proto::Reply();
    case Op::sync:  // every read is linearizable
      return reply_with(to_jute(request.path));
    case Op::add_watch:
      return reply_to_add_watch(request);
    case Op::set_watches:
    case Op::set_watches2:
      return watch_again(request.kept);
    case Op::multi_read:
      return read_parts(caller, request);
    case Op::get_ephemerals: {
      TRY(const std::vector<Bytes> paths, ephemerals_of(map_, caller.session(), request.path));
      return reply_with(to_jute(paths));
    }
    default:
      return read_znode(caller, request);
  }
}

Result<proto::Reply> Reader::read_znode(const proto::Caller& caller, const Request& request) {
  TRY(const std::optional<proto::Znode> znode, find_znode(map_, request.path));
  if (!znode) {
    proto::Reply reply = refused_read(Code::no_node);
    if (request.op == Op::exists && request.watch) ask_for_watch(reply, WatchKind::data, request.path);
    return reply;
  }
  const int32_t enough = request.op == Op::get_acl ? may::read | may::administer : may::read;
  if (!allows(znode->acl(), enough, caller.identities())) return refused_read(Code::no_auth);
  if (request.op == Op::get_children || request.op == Op::get_children2) return list_children(request, *znode);
  if (request.op == Op::get_all_children_number) return count_descendants(request.path, *znode);

  Bytes body;
  if (request.op == Op::get_acl) body = shown_acl(znode->acl(), caller.identities());
  if (request.op == Op::get_data) {
    TRY(const Bytes data, read_data(map_, request.path));
    body = to_jute(znode->has_null_data() ? std::nullopt : std::optional<BytesView>(data));
  }
  JuteWriter(body).field(stat_of(*znode));
  proto::Reply reply = reply_with(std::move(body));
  if (request.watch) ask_for_watch(reply, WatchKind::data, request.path);
  return reply;
}

Result<proto::Reply> Reader::list_children(const Request& request, const proto::Znode& znode) {
  const key::Range range = key::children(request.path);
  Bytes body = to_jute(static_cast<int32_t>(znode.children()));
  JuteWriter out(body);
  // The count spares the scan the deleted keys behind the last child.
  uint32_t left = znode.children();
  const auto list = [&](BytesView key, BytesView) {
    out.field(key.substr(range.from.size()));
    const bool is_wanted = spend_work(1);
    return --left > 0 && body.size() <= reply_bytes_max && is_wanted;
  };
  if (left > 0) TRY_STATUS(map_.scan(range.from, range.to, list));
  work_ += (znode.children() - left) * work_of_key;
  if (body.size() > reply_bytes_max) return refused_read(Code::marshalling_error);
  if (left > 0) return fail(ErrorCode::corrupt, "{} children of the znode {} are missing", left, request.path);
  if (request.op == Op::get_children2) out.field(stat_of(znode));
  proto::Reply reply = reply_with(std::move(body));
  if (request.watch) ask_for_watch(reply, WatchKind::children, request.path);
  return reply;
}

Result<proto::Reply> Reader::count_descendants(BytesView path, const proto::Znode& znode) {
  if (path == root_path) return reply_with(to_jute(static_cast<int32_t>(head_.znodes() - 1)));
  const key::Range range = key::below_children(path);
  size_t deeper = 0;
  TRY_STATUS(map_.scan(range.from, range.to, [&](BytesView, BytesView) { return ++deeper <= descendants_max; }));
  work_ += deeper * work_of_key;
  if (deeper > descendants_max) return refused_read(Code::system_error);
  return reply_with(to_jute(static_cast<int32_t>(znode.children() + deeper)));
}

/// As in ZooKeeper, one part's error does not fail the others.
Result<proto::Reply> Reader::read_parts(const proto::Caller& caller, const Request& request) {
  proto::Reply reply;
  Bytes& body = *reply.mutable_body();
  const size_t work_before = work_;
  for (const Request& part : request.parts) {
    TRY(const proto::Reply result, read_znode(caller, part));
    work_ += work_of_key;
    if (Code{result.code()} == Code::ok)
      body += to_jute(MultiHeader{.op = part.op, .done = false, .code = Code::ok}) + result.body();
    else
      append_failed_part(body, Code{result.code()});
    reply.mutable_watches()->MergeFrom(result.watches());
    if (body.size() > reply_bytes_max || work_ - work_before > reply_bytes_max)
      return refused_read(Code::marshalling_error);
  }
  JuteWriter(body).field(MultiHeader());
  return reply;
}

Result<proto::Reply> Reader::watch_again(const KeptWatches& kept) {
  proto::Reply reply;
  const auto look_at = [&](const std::vector<BytesView>& paths, WatchKind kind, bool existed) -> Status {
    for (const BytesView path : paths) {
      if (!is_valid_path(path)) continue;
      TRY(const std::optional<proto::Znode> znode, find_znode(map_, path));
      const std::optional<EventType> type = missed_event(kind, existed, znode, kept.seen_zxid);
      if (!type || defects_.has(defect::forget_missed_events)) {
        ask_for_watch(reply, kind, path);
        continue;
      }
      proto::Change& missed = *reply.add_missed();
      missed.set_zxid(-1);  // unknown
      missed.set_type(std::to_underlying(*type));
      missed.set_path(Bytes(path));
    }
    return {};
  };
  TRY_STATUS(look_at(kept.data, WatchKind::data, true));
  TRY_STATUS(look_at(kept.exist, WatchKind::data, false));
  TRY_STATUS(look_at(kept.children, WatchKind::children, true));
  for (const BytesView path : kept.persistent) ask_for_watch(reply, WatchKind::persistent, path);
  for (const BytesView path : kept.recursive) ask_for_watch(reply, WatchKind::recursive, path);
  return reply;
}

Status Reader::browse(const proto::Question::Browse& wanted, proto::Answer& answer) {
  TRY(std::optional<proto::Znode> znode, find_znode(map_, wanted.path()));
  if (!znode) return fail(ErrorCode::not_found, "there is no znode {}", wanted.path());
  if (!allows(znode->acl(), may::read, wanted.identities()))
    return fail(ErrorCode::unauthorized, "the ACL of the znode {} does not let you read it", wanted.path());
  proto::WholeZnode& browsed = *answer.mutable_browsed();
  znode->set_acl(shown_acl(znode->acl(), wanted.identities()));
  *browsed.mutable_znode() = std::move(*znode);
  if (wanted.children_max() == 0) {
    TRY(*browsed.mutable_data(), read_data(map_, wanted.path()));
    return {};
  }
  key::Range range = key::children(wanted.path());
  range.from += wanted.after() + '\0';
  TRY(ZnodePage page, read_page(map_, range, wanted.children_max()));
  answer.set_has_more_children(!page.rest.empty());
  for (proto::WholeZnode& child : page.znodes) {
    child.set_path(Bytes(name_of(child.path())));
    child.mutable_znode()->clear_acl();
    *answer.add_children() = std::move(child);
  }
  return {};
}

}  // namespace asterism::keys::zookeeper
