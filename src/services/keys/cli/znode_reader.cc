#include "services/keys/cli/znode_reader.h"

#include "front/command/printable.h"
#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism {

namespace {

namespace zk = keys::zookeeper;

constexpr size_t znode_path_bytes_shown = 200;

zk::proto::Znode znode_of(const zk::Stat& stat) {
  zk::proto::Znode znode;
  znode.set_created_zxid(stat.czxid);
  znode.set_modified_zxid(stat.mzxid);
  znode.set_children_zxid(stat.pzxid);
  znode.set_created_ms(stat.ctime);
  znode.set_modified_ms(stat.mtime);
  znode.set_version(static_cast<uint32_t>(stat.version));
  znode.set_acl_version(static_cast<uint32_t>(stat.aversion));
  // cversion counts the creations and the deletions of children, and a sequential name only the creations.
  const uint64_t changes = static_cast<uint32_t>(stat.cversion);
  znode.set_children_created(static_cast<uint32_t>((changes + static_cast<uint32_t>(stat.num_children) + 1) / 2));
  return znode;
}

/// ZooKeeper hides the hash from a client that may not administer the znode.
bool is_masked(const zk::AclEntry& entry) { return entry.scheme == "digest" && entry.id.ends_with(":x"); }

}  // namespace

ZnodeReader::ZnodeReader(Network& network, ServerUrl url, Take take, Report report)
    : url_(std::move(url)),
      take_(std::move(take)),
      report_(std::move(report)),
      client_(network, zk::session_timeout_most) {}

Task<Status> ZnodeReader::log_in() {
  if (const Status connected = co_await client_.connect(url_.address); !connected)
    co_return fail(ErrorCode::unavailable, "no ZooKeeper answers at {}: {}", url_.address.to_string(),
                   connected.error().message);
  if (url_.user.empty() && url_.password.empty()) co_return Status();
  if (url_.user.empty())
    co_return fail(ErrorCode::unauthorized,
                   "name the user: zookeeper://USER:PASSWORD@HOST, or USER:@HOST with ZOOKEEPER_PASSWORD");
  const Bytes credential = url_.user + ':' + url_.password;
  const zk::Request login{.op = zk::Op::auth, .data = credential, .scheme = "digest"};
  CO_TRY(const Reply reply, co_await client_.call(login));
  co_return reply.code == zk::Code::ok ? Status() : fail(ErrorCode::unauthorized, "ZooKeeper refuses the login");
}

Task<Result<ZnodeReader::Reply>> ZnodeReader::ask(zk::Op op, BytesView path) {
  const zk::Request request{.op = op, .path = path};
  Result<Reply> reply = co_await client_.call(request);
  if (reply) co_return reply;
  co_return fail(ErrorCode::unavailable, "ZooKeeper has not answered for {}: {}", printable(path),
                 reply.error().message);
}

Task<Status> ZnodeReader::read_all() {
  CO_TRY_STATUS(co_await log_in());
  // The server may be a follower that lags.
  CO_TRY_STATUS(co_await ask(zk::Op::sync, zk::root_path));
  CO_TRY_STATUS(co_await check_quotas());
  const int64_t first_zxid = client_.seen_zxid();
  for (unread_ = {Bytes(zk::root_path)}; !unread_.empty();) {
    Bytes path = std::move(unread_.back());
    unread_.pop_back();
    CO_TRY_STATUS(co_await read(std::move(path)));
  }
  has_changed_ = client_.seen_zxid() != first_zxid;
  // If this fails, the session expires.
  (void)co_await ask(zk::Op::close_session, {});
  co_return Status();
}

Task<Status> ZnodeReader::check_quotas() {
  constexpr BytesView quotas = "/zookeeper/quota";
  CO_TRY(const Reply reply, co_await ask(zk::Op::get_children, quotas));
  if (zk::JuteReader(reply.body).take<std::vector<BytesView>>().empty()) co_return Status();
  co_return leave_out(quotas, "Asterism has no quotas");
}

Task<Status> ZnodeReader::read(Bytes path) {
  if (!zk::is_valid_path(path))
    co_return leave_out(path, fmt::format("a path has at most {} bytes", zk::path_bytes_max));
  std::vector<Bytes> bodies;
  for (const zk::Op op : {zk::Op::get_data, zk::Op::get_acl, zk::Op::get_children2}) {
    CO_TRY(Reply reply, co_await ask(op, path));
    // It was deleted since its parent was read.
    if (reply.code == zk::Code::no_node) co_return Status();
    if (reply.code == zk::Code::no_auth) co_return leave_out(path, "its ACL does not let this client read it");
    if (reply.code != zk::Code::ok)
      co_return leave_out(path, fmt::format("ZooKeeper answers with the error {}", std::to_underlying(reply.code)));
    bodies.push_back(std::move(reply.body));
  }
  co_return take(path, bodies[0], bodies[1], bodies[2]);
}

Status ZnodeReader::take(const Bytes& path, BytesView data_reply, BytesView acl_reply, BytesView children_reply) {
  zk::JuteReader of_data(data_reply), of_acl(acl_reply), of_children(children_reply);
  const auto data = of_data.take<std::optional<BytesView>>();
  const auto entries = of_acl.take<std::vector<zk::AclEntry>>();
  const auto children = of_children.take<std::vector<BytesView>>();
  // This stat has counted all those children.
  const auto stat = of_children.take<zk::Stat>();
  if (of_data.failed() || of_acl.failed() || of_children.failed())
    return fail(ErrorCode::corrupt, "ZooKeeper's reply for {} is malformed", printable(path));
  if (stat.ephemeral_owner != 0) {
    ++counts_.ephemeral;
    return {};
  }
  if (data.value_or("").size() > zk::request_bytes_max) return leave_out(path, "its data has 1 MiB or more");
  if (std::ranges::any_of(entries, is_masked))
    return leave_out(path, "this client may not administer it, so the hashes in its ACL are hidden");
  std::optional<Bytes> acl = zk::stored_acl(entries, {});
  if (!acl) return leave_out(path, "its ACL is too large, or has a scheme or an address that Asterism lacks");

  zk::proto::WholeZnode whole;
  whole.set_path(path);
  whole.set_data(Bytes(data.value_or("")));
  zk::proto::Znode& znode = *whole.mutable_znode();
  znode = znode_of(stat);
  znode.set_has_null_data(!data);
  znode.set_data_bytes(static_cast<uint32_t>(whole.data().size()));
  znode.set_acl(std::move(*acl));
  const bool is_root = path == zk::root_path;
  for (const BytesView name : children)
    if (Bytes child = fmt::format("{}/{}", is_root ? "" : path, name); !zk::is_built_in(child))
      unread_.push_back(std::move(child));
  counts_.znodes += !is_root;
  return take_(std::move(whole));
}

Status ZnodeReader::leave_out(BytesView path, std::string_view reason) {
  ++counts_.left_out;
  report_(fmt::format("the znode {} and all below it: {}", printable(path.substr(0, znode_path_bytes_shown)), reason));
  return {};
}

}  // namespace asterism
