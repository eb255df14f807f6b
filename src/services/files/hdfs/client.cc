#include "services/files/hdfs/client.h"

#include "engine/runtime/io.h"
#include "front/clients/stream_tasks.h"
#include "services/files/hdfs/data_transfer.h"
#include "services/files/hdfs/delimited.h"
#include "services/files/hdfs/errors.h"
#include "services/files/hdfs/rpc.pb.h"

namespace asterism::hdfs {

namespace {

constexpr size_t answer_length_bytes = 4;
constexpr size_t received_at_once = 256 << 10;
constexpr size_t answer_bytes_max = 64 << 20;
constexpr BytesView client_preamble{"hrpc\x09\0\0", 7};
constexpr int32_t context_call_id = -3;
constexpr const char* client_user = "ada";
constexpr uint64_t wanted_block_bytes = 128 << 20;
/// Until a Hadoop NameNode has heard of the block from a datanode.
constexpr Duration complete_again_after = 2ms;

void put_call(Bytes& out, int32_t id, const google::protobuf::MessageLite& head, BytesView body) {
  proto::RpcRequestHeader header;
  header.set_kind(proto::RpcRequestHeader::PROTOCOL_BUFFER);
  header.set_operation(proto::RpcRequestHeader::WHOLE);
  header.set_call_id(id);
  header.set_client_id("");
  const size_t begin = out.size();
  out.append(answer_length_bytes, '\0');
  put_message(out, header);
  put_message(out, head);
  out += body;
  store_big_endian(out.data() + begin, static_cast<uint32_t>(out.size() - begin - answer_length_bytes));
}

Error error_of(const proto::RpcResponseHeader& header) {
  const std::string& name = header.exception();
  const ErrorCode code = name == java::file_not_found ? ErrorCode::not_found
                         : name == java::file_already_exists || name == java::already_being_created
                             ? ErrorCode::already_exists
                             : ErrorCode::internal;
  return {code, fmt::format("{}: {}", name, header.message())};
}

Address address_of(const proto::Datanode& datanode) {
  return {datanode.id().ip(), static_cast<uint16_t>(datanode.id().data_port())};
}

/// What comes over a connection, message by message.
class Incoming {
 public:
  explicit Incoming(Stream& stream) : stream_(stream) {}

  /// `take` gets what is there, takes a message from its front and says whether there was one. Views into it hold until
  /// the next call.
  template <class Take>
  Task<Status> next(Take take) {
    while (true) {
      BytesView left = received_.view();
      CO_TRY(const bool taken, take(left));
      received_.skip(received_.view().size() - left.size());
      if (taken) co_return Status();
      CO_TRY_STATUS(co_await receive(stream_, received_, received_at_once));
    }
  }
  Task<Result<Packet>> next_packet() {
    while (true) {
      CO_TRY(auto packet, receive_packet(received_));
      if (packet) co_return std::move(*packet);
      CO_TRY_STATUS(co_await receive(stream_, received_, received_at_once));
    }
  }
  Task<Status> next_message(google::protobuf::MessageLite& message) {
    return next([&message](BytesView& in) { return take_message(in, message, packet_bytes_max); });
  }

 private:
  Stream& stream_;
  ReceiveBuffer received_;
};

Status check(const proto::OperationResponse& response) {
  if (response.status() == proto::SUCCESS) return {};
  return fail(ErrorCode::io, "the node refuses the block: {}", response.message());
}

void set_header(proto::ClientHeader& header, const proto::LocatedBlock& block, const std::string& client) {
  *header.mutable_base()->mutable_block() = block.block();
  header.set_client(client);
}

/// The empty packet behind those with data.
enum class Ending : uint8_t { none, sync, end_of_block };

/// Completes when all are acknowledged.
Task<Status> send_packets(Stream& stream, Incoming& incoming, PacketWriter& writer, Buffer content, Ending ending) {
  Buffers packets;
  for (size_t at = 0; at < content.size(); at += packet_data_bytes) {
    Buffer data = content.slice(at, packet_data_bytes);
    packets.push_back(writer.next_header(data));
    packets.push_back(std::move(data));
  }
  const size_t count = packets.size() / 2 + (ending == Ending::none ? 0 : 1);
  if (ending != Ending::none) packets.push_back(ending == Ending::sync ? writer.sync() : writer.end());
  CO_TRY_STATUS(co_await write(stream, std::move(packets)));
  for (size_t i = 0; i < count; ++i) {
    proto::PacketAcknowledgement acknowledgement;
    CO_TRY_STATUS(co_await incoming.next_message(acknowledgement));
    for (const int status : acknowledgement.statuses())
      if (status != proto::SUCCESS) co_return fail(ErrorCode::io, "a packet was refused");
  }
  co_return Status();
}

}  // namespace

Task<Result<std::unique_ptr<Client>>> Client::connect(Network& network, Address address, std::string name,
                                                      Instant deadline) {
  CO_TRY(auto stream, co_await with_deadline(deadline, connect_stream(network, std::move(address))));
  co_return std::unique_ptr<Client>(new Client(network, "DFSClient_" + name, std::move(stream)));
}

Bytes Client::write_request(const google::protobuf::MessageLite& request) {
  Bytes bytes;
  put_message(bytes, request);
  return bytes;
}

Status Client::read_response(BytesView answer, google::protobuf::MessageLite& response) {
  TRY(const bool whole, take_message(answer, response, answer_bytes_max));
  if (!whole) return fail(ErrorCode::corrupt, "an answer is cut off");
  return {};
}

Task<Result<Bytes>> Client::exchange(std::string_view method, Bytes request) {
  Bytes bytes;
  if (!std::exchange(begun_, true)) {
    bytes = client_preamble;
    proto::ConnectionContext context;
    context.mutable_user()->set_effective(client_user);
    put_call(bytes, context_call_id, context, {});
  }
  proto::CallHeader call;
  call.set_method(std::string(method));
  call.set_protocol(std::string(client_protocol));
  call.set_version(1);
  put_call(bytes, ++calls_, call, request);
  CO_TRY_STATUS(co_await write(*stream_, std::move(bytes)));

  Bytes answer;
  Incoming incoming(*stream_);
  CO_TRY_STATUS(co_await incoming.next([&answer](BytesView& in) -> Result<bool> {
    if (in.size() < answer_length_bytes) return false;
    const size_t size = load_big_endian<uint32_t>(in.data());
    if (size > answer_bytes_max) return fail(ErrorCode::corrupt, "an answer of {} bytes", size);
    if (in.size() < answer_length_bytes + size) return false;
    answer = in.substr(answer_length_bytes, size);
    in.remove_prefix(answer_length_bytes + size);
    return true;
  }));
  BytesView left = answer;
  proto::RpcResponseHeader header;
  CO_TRY(const bool whole, take_message(left, header, answer_bytes_max));
  if (!whole || header.call_id() != static_cast<uint32_t>(calls_))
    co_return fail(ErrorCode::corrupt, "the answer to another call");
  if (header.status() != proto::RpcResponseHeader::SUCCESS) co_return fail(error_of(header));
  co_return Bytes(left);
}

// Writing.

Task<Status> Client::create(std::string path, Buffer content, Instant deadline, const Syncs* syncs) {
  proto::CreateRequest request;
  request.set_path(path);
  request.mutable_permission()->set_mode(0644);
  request.set_client(name_);
  request.set_flags(proto::CREATE);
  request.set_create_parent(true);
  request.set_replication(3);
  request.set_block_bytes(wanted_block_bytes);
  CO_TRY(std::ignore, co_await ask<Create>(std::move(request), deadline));
  co_return co_await write_and_complete(std::move(path), std::move(content), deadline, syncs);
}

Task<Status> Client::append(std::string path, Buffer content, Instant deadline, const Syncs* syncs) {
  proto::AppendRequest request;
  request.set_path(path);
  request.set_client(name_);
  CO_TRY(std::ignore, co_await ask<Append>(std::move(request), deadline));
  co_return co_await write_and_complete(std::move(path), std::move(content), deadline, syncs);
}

Task<Status> Client::write_and_complete(std::string path, Buffer content, Instant deadline, const Syncs* syncs) {
  proto::CompleteRequest completion;
  completion.set_path(path);
  completion.set_client(name_);
  if (!content.empty()) {
    proto::AddBlockRequest request;
    request.set_path(std::move(path));
    request.set_client(name_);
    CO_TRY(const auto added, co_await ask<AddBlock>(std::move(request), deadline));
    CO_TRY_STATUS(co_await with_deadline(deadline, write_block(added.block(), content, syncs)));
    *completion.mutable_last() = added.block().block();
    completion.mutable_last()->set_bytes(content.size());
  }
  co_return co_await complete(std::move(completion), deadline);
}

Task<Status> Client::complete(proto::CompleteRequest request, Instant deadline) {
  while (true) {
    CO_TRY(const auto completed, co_await ask<Complete>(request, deadline));
    if (completed.result()) co_return Status();
    co_await sleep_for(complete_again_after);
  }
}

Task<Status> Client::write_block(const proto::LocatedBlock& block, const Buffer& content, const Syncs* syncs) {
  if (block.datanodes().empty()) co_return fail(ErrorCode::internal, "no datanode was assigned to the block");
  CO_TRY(const auto stream, co_await connect_stream(network_, address_of(block.datanodes(0))));
  proto::WriteBlock operation;
  set_header(*operation.mutable_header(), block, name_);
  operation.set_stage(proto::WriteBlock::SETUP_CREATE);
  operation.set_pipeline(static_cast<uint32_t>(block.datanodes_size()));
  for (int i = 1; i < block.datanodes_size(); ++i) *operation.add_targets() = block.datanodes(i);
  operation.set_bytes_min(0);
  operation.set_bytes_max(0);
  operation.set_generation(block.block().generation());
  operation.mutable_checksum()->set_type(proto::CHECKSUM_CRC32C);
  operation.mutable_checksum()->set_chunk_bytes(chunk_bytes);
  const bool as_hbase = syncs != nullptr && syncs->way == Syncs::Way::hbase;
  if (!as_hbase) operation.set_lazy_persist(false);
  Bytes request;
  put_operation(request, operation);
  CO_TRY_STATUS(co_await write(*stream, std::move(request)));
  Incoming incoming(*stream);
  proto::OperationResponse response;
  CO_TRY_STATUS(co_await incoming.next_message(response));
  CO_TRY_STATUS(check(response));

  PacketWriter writer(0);
  Buffer left = content;
  while (syncs != nullptr && left.size() > syncs->every_bytes) {
    CO_TRY_STATUS(co_await send_packets(*stream, incoming, writer, left.slice(0, syncs->every_bytes),
                                        as_hbase ? Ending::none : Ending::sync));
    left = left.slice(syncs->every_bytes);
    co_await syncs->done(content.size() - left.size());
  }
  co_return co_await send_packets(*stream, incoming, writer, left, Ending::end_of_block);
}

// Reading.

Task<Result<Bytes>> Client::read(std::string path, Instant deadline) {
  Bytes content;
  CO_TRY(std::ignore, co_await read_blocks(std::move(path), deadline, &content));
  co_return content;
}

Task<Result<uint64_t>> Client::check_file(std::string path, Instant deadline) {
  return read_blocks(std::move(path), deadline, nullptr);
}

Task<Result<uint64_t>> Client::read_blocks(std::string path, Instant deadline, Bytes* into) {
  proto::GetBlockLocationsRequest request;
  request.set_path(std::move(path));
  request.set_offset(0);
  request.set_bytes(INT64_MAX);
  CO_TRY(const auto located, co_await ask<GetBlockLocations>(std::move(request), deadline));
  uint64_t bytes = 0;
  for (const proto::LocatedBlock& block : located.blocks().blocks()) {
    Status done = fail(ErrorCode::io, "no node has the block");
    for (const proto::Datanode& datanode : block.datanodes()) {
      if (into != nullptr) into->resize(bytes);
      done = co_await with_deadline(deadline, read_block(block, datanode, into));
      if (done) break;
    }
    CO_TRY_STATUS(done);
    bytes += block.block().bytes();
  }
  co_return bytes;
}

Task<Status> Client::read_block(const proto::LocatedBlock& block, const proto::Datanode& from, Bytes* into) {
  CO_TRY(const auto stream, co_await connect_stream(network_, address_of(from)));
  proto::ReadBlock operation;
  set_header(*operation.mutable_header(), block, name_);
  operation.set_offset(0);
  operation.set_bytes(block.block().bytes());
  Bytes request;
  put_operation(request, operation);
  CO_TRY_STATUS(co_await write(*stream, std::move(request)));
  Incoming incoming(*stream);
  proto::OperationResponse response;
  CO_TRY_STATUS(co_await incoming.next_message(response));
  CO_TRY_STATUS(check(response));

  uint64_t bytes = 0;
  for (bool last = false; !last;) {
    CO_TRY(const Packet packet, co_await incoming.next_packet());
    if (!is_whole(packet, response.read_checksum().checksum()) || packet.offset != bytes)
      co_return fail(ErrorCode::corrupt, "a packet is damaged");
    if (into != nullptr) *into += packet.data;
    bytes += packet.data.size();
    last = packet.last;
  }
  if (bytes != block.block().bytes()) co_return fail(ErrorCode::corrupt, "a block is cut off");
  proto::ReadStatus status;
  status.set_status(proto::CHECKSUM_OK);
  Bytes end;
  put_message(end, status);
  co_return co_await write(*stream, std::move(end));
}

}  // namespace asterism::hdfs
