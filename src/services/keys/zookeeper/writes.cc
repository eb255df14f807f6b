#include "services/keys/zookeeper/writes.h"

#include "services/keys/zookeeper/acl.h"
#include "services/keys/zookeeper/limits.h"
#include "services/keys/zookeeper/path.h"

namespace asterism::keys::zookeeper {

namespace {

bool version_fits(int32_t wanted, uint32_t version) {
  return wanted == any_version || static_cast<uint32_t>(wanted) == version;
}

bool is_sequential(CreateMode mode) {
  using enum CreateMode;
  return mode == sequential || mode == ephemeral_sequential || mode == ttl_sequential;
}

/// A znode of the kind that the request asks for. None if its mode or TTL is invalid.
std::optional<proto::Znode> new_znode(const Request& request, int64_t session) {
  using enum CreateMode;
  const CreateMode mode = request.create_mode;
  if (mode < persistent || mode > ttl_sequential) return std::nullopt;
  const bool has_ttl = mode == ttl || mode == ttl_sequential;
  if (has_ttl != (request.op == Op::create_ttl)) return std::nullopt;
  if (has_ttl && (request.ttl_ms <= 0 || request.ttl_ms > ttl_ms_max)) return std::nullopt;
  proto::Znode znode;
  znode.set_ttl_ms(request.ttl_ms);
  znode.set_is_container(mode == container);
  if (mode == ephemeral || mode == ephemeral_sequential) znode.set_owner(session);
  return znode;
}

Bytes path_to_create(const Request& request, uint32_t sequence) {
  if (!is_sequential(request.create_mode)) return Bytes(request.path);
  return fmt::format("{}{:010}", request.path, static_cast<int32_t>(sequence));
}

Result<Written> write_create(Draft& draft, const proto::Caller& caller, const Request& request) {
  std::optional<proto::Znode> znode = new_znode(request, caller.session());
  // The lowest number is the longest, with its sign.
  const Bytes longest_path = path_to_create(request, static_cast<uint32_t>(INT32_MIN));
  if (!znode || !is_valid_path(longest_path)) return Written{Code::bad_arguments};
  if (longest_path == root_path) return Written{Code::node_exists};
  std::optional<Bytes> acl = stored_acl(request.acl, caller.identities());
  if (!acl) return Written{Code::invalid_acl};
  znode->set_acl(std::move(*acl));

  TRY(std::optional<proto::Znode> parent, draft.find(parent_of(longest_path)));
  if (!parent) return Written{Code::no_node};
  if (!allows(parent->acl(), may::create, caller.identities())) return Written{Code::no_auth};
  const Bytes path = path_to_create(request, parent->children_created());
  TRY(const std::optional<proto::Znode> existing, draft.find(path));
  if (existing) return Written{Code::node_exists};
  if (parent->owner() != 0) return Written{Code::no_children_for_ephemerals};
  if (znode->owner() != 0) {
    TRY(const size_t held, draft.ephemeral_bytes(caller.session()));
    if (held + path.size() + ephemeral_overhead_bytes > ephemeral_bytes_max) return Written{Code::system_error};
  }
  TRY_STATUS(draft.create(path, *znode, request.data, std::move(*parent)));
  return Written{.body = request.op == Op::create ? to_jute(path) : to_jute(path, stat_of(*znode))};
}

Result<Written> write_remove(Draft& draft, const proto::Caller& caller, const Request& request) {
  if (!is_valid_path(request.path) || is_built_in(request.path)) return Written{Code::bad_arguments};
  TRY(const std::optional<proto::Znode> parent, draft.find(parent_of(request.path)));
  if (!parent) return Written{Code::no_node};
  if (!allows(parent->acl(), may::remove, caller.identities())) return Written{Code::no_auth};
  TRY(const std::optional<proto::Znode> znode, draft.find(request.path));
  if (!znode) return Written{Code::no_node};
  if (!version_fits(request.version, znode->version())) return Written{Code::bad_version};
  if (znode->children() > 0) return Written{Code::not_empty};
  TRY_STATUS(draft.remove(request.path, *znode));
  return Written();
}

/// Also `check`, which needs less permission and changes nothing.
Result<Written> write_data(Draft& draft, const proto::Caller& caller, const Request& request) {
  const bool only_checks = request.op == Op::check;
  if (!is_valid_path(request.path)) return Written{Code::bad_arguments};
  TRY(std::optional<proto::Znode> znode, draft.find(request.path));
  if (!znode) return Written{Code::no_node};
  if (!allows(znode->acl(), only_checks ? may::read : may::write, caller.identities())) return Written{Code::no_auth};
  if (!version_fits(request.version, znode->version())) return Written{Code::bad_version};
  if (only_checks) return Written();
  draft.set_data(request.path, *znode, request.data);
  return Written{.body = to_jute(stat_of(*znode))};
}

Result<Written> write_acl(Draft& draft, const proto::Caller& caller, const Request& request) {
  if (!is_valid_path(request.path)) return Written{Code::bad_arguments};
  std::optional<Bytes> acl = stored_acl(request.acl, caller.identities());
  if (!acl) return Written{Code::invalid_acl};
  TRY(std::optional<proto::Znode> znode, draft.find(request.path));
  if (!znode) return Written{Code::no_node};
  if (!allows(znode->acl(), may::administer, caller.identities())) return Written{Code::no_auth};
  if (!version_fits(request.version, znode->acl_version())) return Written{Code::bad_version};
  draft.set_acl(request.path, *znode, std::move(*acl));
  return Written{.body = to_jute(stat_of(*znode))};
}

Written failed_multi(size_t parts, size_t culprit, Code code) {
  Written written{.has_failed = true};
  for (size_t i = 0; i < culprit; ++i) append_failed_part(written.body, Code::ok);
  append_failed_part(written.body, code);
  for (size_t i = culprit + 1; i < parts; ++i) append_failed_part(written.body, Code::runtime_inconsistency);
  JuteWriter(written.body).field(MultiHeader());
  return written;
}

Result<Written> write_multi(Draft& draft, const proto::Caller& caller, const Request& request) {
  Written written;
  JuteWriter out(written.body);
  for (size_t i = 0; i < request.parts.size(); ++i) {
    const Request& part = request.parts[i];
    TRY(const Written result, apply_write(draft, caller, part));
    if (result.has_failed) return failed_multi(request.parts.size(), i, result.code);
    const bool answers_as_create2 = part.op == Op::create_container || part.op == Op::create_ttl;
    out.field(MultiHeader{.op = answers_as_create2 ? Op::create2 : part.op, .done = false, .code = Code::ok});
    written.body += result.body;
  }
  out.field(MultiHeader());
  return written;
}

}  // namespace

Result<Written> apply_write(Draft& draft, const proto::Caller& caller, const Request& request) {
  switch (request.op) {
    case Op::create:
    case Op::create2:
    case Op::create_container:
    case Op::create_ttl:
      return write_create(draft, caller, request);
    case Op::remove:
      return write_remove(draft, caller, request);
    case Op::set_data:
    case Op::check:
      return write_data(draft, caller, request);
    case Op::set_acl:
      return write_acl(draft, caller, request);
    case Op::multi:
      return write_multi(draft, caller, request);
    default:
      return Written{Code::unimplemented};
  }
}

}  // namespace asterism::keys::zookeeper
