#include "services/files/hdfs/client_protocol.h"

#include "services/files/hdfs/delimited.h"

namespace asterism::hdfs {

namespace {

template <class... Calls>
Status decode_into(std::variant<Calls...>& call, std::string_view method, BytesView request) {
  Status decoded;
  const bool is_known =
      ((method == Calls::method && (decoded = parse_message(request, call.template emplace<Calls>().request), true)) ||
       ...);
  if (!is_known) return fail(ErrorCode::unsupported, "method {} is unknown", method);
  return decoded;
}

uint64_t to_milliseconds(WallTime time) { return static_cast<uint64_t>(time.us / 1000); }

}  // namespace

Result<std::unique_ptr<ClientCall>> decode_call(std::string_view method, BytesView request) {
  auto call = std::make_unique<ClientCall>();
  TRY_STATUS(decode_into(*call, method, request));
  return call;
}

void set_status(proto::FileStatus& status, const FileEntry& entry) {
  status.set_type(entry.type);
  status.set_name(entry.name);
  status.set_id(entry.id);
  status.set_bytes(entry.bytes);
  status.mutable_permission()->set_mode(entry.mode);
  status.set_owner(entry.owner);
  status.set_group(entry.group);
  status.set_modified_ms(to_milliseconds(entry.modified));
  status.set_accessed_ms(to_milliseconds(entry.accessed));
  status.set_replication(entry.replication);
  status.set_block_bytes(entry.block_bytes);
  status.set_children(entry.children);
}

void set_datanode(proto::Datanode& datanode, const DataAddress& address) {
  proto::Datanode::Id& id = *datanode.mutable_id();
  id.set_ip(address.ip);
  id.set_host(address.host);
  id.set_uuid(address.id);
  id.set_data_port(address.port);
  id.set_http_port(0);
  id.set_rpc_port(0);
  datanode.set_rack(address.rack);
}

void set_located_block(proto::LocatedBlock& located, const proto::Block& block, uint64_t offset,
                       std::span<const DataAddress> addresses) {
  *located.mutable_block() = block;
  located.set_offset(offset);
  located.set_corrupt(false);
  proto::Token& token = *located.mutable_token();
  token.set_identifier("");
  token.set_password("");
  token.set_kind("");
  token.set_service("");
  for (const DataAddress& address : addresses) {
    set_datanode(*located.add_datanodes(), address);
    // Java's client writes to no datanode without them.
    located.add_storage_types(proto::DISK);
    located.add_storage_ids(address.id);
  }
}

}  // namespace asterism::hdfs
