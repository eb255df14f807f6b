// One property of the decoders of all protocols: what they decode does not depend on how a stream is cut into reads.
// A new protocol adds its decoder and some messages to protocols().
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <numeric>

#include "engine/cluster/rpc_frame.h"
#include "engine/runtime/io.h"
#include "engine/runtime/sim/seeded_random.h"
#include "front/clients/client_input.h"
#include "front/http/http_message.h"
#include "front/http/websocket.h"
#include "node/test_cut_stream.h"
#include "services/applications/erlang/handshake.h"
#include "services/applications/erlang/wire.h"
#include "services/files/hdfs/data_transfer.h"
#include "services/files/hdfs/rpc.h"
#include "services/files/hdfs/rpc.pb.h"
#include "services/keys/resp/request.h"
#include "services/keys/zookeeper/wire.h"
#include "services/ledgers/bitcoin/message.h"
#include "services/ledgers/bitcoin/zmtp.h"
#include "services/ledgers/ethereum/mining/message.h"
#include "services/log/kafka/frame.h"
#include "services/queues/openwire/wire.h"
#include "services/streams/postgres/messages.h"
#include "services/swarms/peer/link.h"
#include "services/tables/protocol/frame.h"

namespace asterism::stream_decoders_test {

using StreamPointer = std::unique_ptr<Stream>;

/// Messages in the order of one connection, and what they must decode to.
struct Protocol {
  std::string name;
  StreamDecoder decoder;
  Bytes bytes{};
  DecodedMessages messages{};
  ErrorCode end = ErrorCode::closed;

  void add(BytesView encoded, Bytes decoded) {
    bytes += encoded;
    messages.push_back(std::move(decoded));
  }
};

void PrintTo(const Protocol& protocol, std::ostream* out) { *out << protocol.name; }

constexpr size_t read_bytes = 64 << 10;

Bytes numbered(size_t size) {
  Bytes bytes(size, '\0');
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i % 251);
  return bytes;
}

/// Payloads for every protocol; the second kind includes one that is received into a block of its own.
const std::vector<Bytes> small_payloads = {"", "a", "", numbered(300), ""};
const std::vector<Bytes> large_payloads = {"a", numbered(large_payload_bytes + 1), "", numbered(large_payload_bytes)};

Bytes with_length(BytesView payload) {
  Bytes out;
  ByteWriter(out).u32_be(static_cast<uint32_t>(payload.size()));
  return out + Bytes(payload);
}

Task<Status> read_more(Stream& stream, Bytes& into) {
  CO_TRY(const Bytes bytes, co_await read(stream, read_bytes));
  if (bytes.empty()) co_return fail(ErrorCode::closed, "the end");
  into += bytes;
  co_return Status();
}

/// `take` removes a message from the front of its argument and describes it, or gives nothing until more is there.
template <class Take>
Task<Status> take_all(StreamPointer stream, DecodedMessages& out, Take take) {
  Bytes in;
  while (true) {
    CO_TRY(std::optional<Bytes> message, take(in));
    if (message)
      out.push_back(std::move(*message));
    else
      CO_TRY_STATUS(co_await read_more(*stream, in));
  }
}

// HTTP.

constexpr HttpLimits http_limits{.head_bytes_max = 100, .body_bytes_max = 400, .streamed_path = "/stream"};
const Bytes chunked_field = "Transfer-Encoding: chunked\r\n";
const Bytes chunked_request = "PUT /a HTTP/1.1\r\nHost: n\r\n" + chunked_field + "\r\n";

struct ChunkedBody {
  Bytes encoded, decoded;
  int trailer_fields = 0;
};
const std::vector<ChunkedBody> chunked_bodies = {
    {"0\r\n\r\n", ""},
    {"00\r\n\r\n", ""},
    {"0;a=\"b\"\r\n\r\n", ""},
    {"0\r\nConnection: close\r\nA: b\r\n c\r\n\r\n", "", 2},
    {"1\r\n0\r\n0\r\n\r\n", "0"},
    {"05;x=y\r\n0\r\n\r\n\r\nA\r\n0123456789\r\n0\r\nA:\r\n\r\n", "0\r\n\r\n0123456789", 1},
};

Task<Status> decode_http_requests(StreamPointer stream, DecodedMessages& out) {
  Bytes in;
  while (true) {
    HttpRequestDecoder decoder(http_limits);
    std::optional<HttpRequest> request;
    while (true) {
      CO_TRY_STATUS(decoder.feed(in));
      if (!request && (decoder.done() || (decoder.head_done() && decoder.streamed()))) request = decoder.take();
      CO_TRY_STATUS(decoder.feed(in));  // HttpExchange feeds again before more has arrived
      if (request) request->body += decoder.take_body();
      if (decoder.done()) break;
      CO_TRY_STATUS(co_await read_more(*stream, in));
    }
    out.push_back(fmt::format("{} {} {} {} {}", request->path, request->query, request->headers.size(),
                              request->keep_alive ? "keep" : "close", request->body));
  }
}

Protocol http_requests() {
  Protocol http{"HttpRequests", decode_http_requests};
  http.add("GET / HTTP/1.0\r\n\r\n", "/ [] 0 close ");
  http.add("GET /a%20b?c=d HTTP/1.1\r\nHost: n\r\nA:\r\nB: c\r\n d\r\n\r\n", R"(/a b [("c", "d")] 3 keep )");
  for (const Bytes path : {"/a", "/stream"}) {
    const Bytes begin = "PUT " + path + " HTTP/1.1\r\nHost: n\r\n", decoded = path + " [] 2 keep ";
    http.add(begin + "Content-Length: 0\r\n\r\n", decoded);
    http.add(begin + "Content-Length: 3\r\n\r\n0\r\n", decoded + "0\r\n");
    for (const ChunkedBody& body : chunked_bodies)
      http.add(begin + chunked_field + "\r\n" + body.encoded, decoded + body.decoded);
  }
  return http;
}

/// Between `before` and `after` are as many letters as the limit allows, and one more in the second request.
Protocol http_limit(std::string name, const Bytes& begin, const Bytes& before, const Bytes& after, const Bytes& end,
                    Bytes decoded, ErrorCode error) {
  Protocol http{.name = std::move(name), .decoder = decode_http_requests, .end = error};
  const Bytes letters(http_limits.head_bytes_max - before.size() - after.size(), 'x');
  http.add(begin + before + letters + after + end, std::move(decoded));
  http.bytes += begin + before + letters + "x" + after + end;
  return http;
}

Task<Status> decode_http_responses(StreamPointer stream, DecodedMessages& out) {
  Bytes in;
  while (true) {
    HttpResponseDecoder decoder(http_limits);
    CO_TRY_STATUS(decoder.feed(in));
    while (!decoder.done()) {
      const Status more = co_await read_more(*stream, in);
      CO_TRY_STATUS(more ? decoder.feed(in) : decoder.end());
    }
    const HttpResponse response = decoder.take();
    out.push_back(fmt::format("{} {} {}", response.status, response.headers.size(), response.body));
  }
}

Protocol http_responses() {
  Protocol http{"HttpResponses", decode_http_responses};
  const Bytes ok = "HTTP/1.1 200 OK\r\n";
  http.add("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 \r\n\r\n", "204 0 ");
  http.add(ok + "Content-Length: 0\r\n\r\n", "200 1 ");
  http.add(ok + "Content-Length: 2\r\n\r\n{}", "200 1 {}");
  for (const ChunkedBody& body : chunked_bodies)
    http.add(ok + chunked_field + "\r\n" + body.encoded,
             fmt::format("200 {} {}", 1 + body.trailer_fields, body.decoded));
  http.add(ok + "\r\nuntil the end", "200 0 until the end");
  return http;
}

Task<Status> decode_websocket(StreamPointer stream, DecodedMessages& out) {
  WebSocketDecoder decoder(WebSocketSide::server, 1000);
  co_return co_await take_all(std::move(stream), out, [&](Bytes& in) -> Result<std::optional<Bytes>> {
    TRY(const auto message, decoder.next(in));
    if (!message) return std::nullopt;
    return fmt::format("{} {}", static_cast<int>(message->kind), message->payload);
  });
}

Protocol websocket() {
  Protocol socket{"WebSocket", decode_websocket};
  for (const Bytes& payload : small_payloads)
    socket.add(encode_websocket(WebSocketKind::binary, payload, 0x01020304), "2 " + payload);
  const Bytes no_mask(4, '\0');
  socket.bytes += "\x01\x81" + no_mask + "x";  // the first of two fragments
  socket.add(encode_websocket(WebSocketKind::ping, "", 7), "9 ");
  socket.add("\x80\x80" + no_mask, "1 x");
  socket.add(encode_websocket(WebSocketKind::close, "", 7), "8 ");
  return socket;
}

// CQL.

constexpr uint32_t cql_body_size_max = 200'000;

/// Switches to the compression, and in v5 to segments, behind the first envelope, as STARTUP does.
Task<Status> decode_cql(StreamPointer stream, DecodedMessages& out, cql::wire::Compression compression) {
  cql::wire::FrameDecoder decoder({.body_size_max = cql_body_size_max});
  co_return co_await take_all(std::move(stream), out, [&](Bytes& in) -> Result<std::optional<Bytes>> {
    decoder.feed(std::exchange(in, {}));
    auto next = decoder.next();
    if (!next && next.error().code == ErrorCode::too_large) return "skipped";
    TRY(const auto envelope, std::move(next));
    if (!envelope) return std::nullopt;
    if (out.empty()) decoder.set_compression(compression);
    if (out.empty() && envelope->header.version == cql::wire::Version::v5) decoder.enable_segments(compression);
    return fmt::format("{} {}", envelope->header.stream, envelope->body);
  });
}

Protocol cql_requests(std::string name, cql::wire::Version version, cql::wire::Compression compression,
                      const std::vector<Bytes>& bodies) {
  Protocol cql{std::move(name), std::bind(decode_cql, std::placeholders::_1, std::placeholders::_2, compression)};
  cql::wire::FrameEncoder encoder;
  for (const Bytes& body : bodies) {
    const auto stream = static_cast<int16_t>(cql.messages.size());
    Bytes envelope, encoded;
    cql::wire::begin_envelope({.version = version, .stream = stream}, envelope);
    envelope += body;
    cql::wire::end_envelope(0, envelope);
    encoder.encode(envelope, encoded);
    cql.add(encoded, body.size() > cql_body_size_max ? "skipped" : fmt::format("{} {}", stream, body));
    encoder.set_compression(compression);
    if (version == cql::wire::Version::v5) encoder.enable_segments(compression);
  }
  return cql;
}

// Kafka, and RPC between nodes.

Task<Status> decode_kafka(StreamPointer stream, DecodedMessages& out) {
  ReceiveBuffer in;
  while (true) {
    CO_TRY(auto request, kafka::receive_request(in, 1 << 20));
    if (request)
      out.push_back(std::move(*request));
    else
      CO_TRY_STATUS(co_await receive(*stream, in, read_bytes));
  }
}

Protocol kafka_requests(std::string name, const std::vector<Bytes>& requests) {
  Protocol kafka{std::move(name), decode_kafka};
  for (const Bytes& request : requests) kafka.add(with_length(request), request);
  return kafka;
}

Task<Status> decode_rpc(StreamPointer stream, DecodedMessages& out) {
  RpcFrameDecoder decoder;
  RpcFrame frame;
  while (true) {
    CO_TRY(const bool whole, decoder.next(frame));
    if (whole)
      out.push_back(fmt::format("{} {}", frame.header.request(), frame.payload));
    else
      CO_TRY_STATUS(co_await receive(*stream, decoder.input(), read_bytes));
  }
}

Protocol rpc_frames(std::string name, const std::vector<Bytes>& payloads) {
  Protocol rpc{std::move(name), decode_rpc};
  rpc::Header header;
  rpc.add(encode_rpc_head(header, ""), "0 ");
  header.set_kind(rpc::Header::REQUEST);
  for (const Bytes& payload : payloads) {
    header.set_request(header.request() + 100);
    rpc.add(encode_rpc_head(header, payload) + payload, fmt::format("{} {}", header.request(), payload));
  }
  return rpc;
}

// HDFS.

Task<Status> decode_hdfs_calls(StreamPointer stream, DecodedMessages& out) {
  hdfs::RpcConnection connection;
  while (true) {
    Bytes in, answers;
    std::vector<hdfs::RpcCall> calls;
    CO_TRY_STATUS(co_await read_more(*stream, in));
    const Status status = connection.receive(in, calls, answers);
    for (const hdfs::RpcCall& call : calls)
      out.push_back(fmt::format("{} {} {}", call.user, call.method, call.request));
    CO_TRY_STATUS(status);
    CO_TRY_STATUS(co_await write(*stream, std::move(answers)));
  }
}

Bytes hdfs_frame(int32_t call_id, const google::protobuf::MessageLite* message, BytesView rest = "") {
  hdfs::proto::RpcRequestHeader header;
  header.set_kind(hdfs::proto::RpcRequestHeader::PROTOCOL_BUFFER);
  header.set_call_id(call_id);
  Bytes body;
  hdfs::put_message(body, header);
  if (message != nullptr) hdfs::put_message(body, *message);
  return with_length(body + Bytes(rest));
}

Protocol hdfs_calls(std::string name, const std::vector<Bytes>& requests) {
  constexpr int32_t context_id = -3, ping_id = -4;
  Protocol rpc{std::move(name), decode_hdfs_calls, Bytes("hrpc\x09\0\0", 7)};
  hdfs::proto::ConnectionContext context;
  context.mutable_user()->set_effective("ada");
  rpc.bytes += hdfs_frame(context_id, &context) + hdfs_frame(ping_id, nullptr);
  hdfs::proto::CallHeader call;
  call.set_protocol("p");
  call.set_method("m");
  for (const Bytes& request : requests) {
    Bytes delimited;
    ByteWriter(delimited).sized(request);
    rpc.bytes += hdfs_frame(1, &call, delimited);
    // A longer request is answered with an error and skipped.
    if (request.size() < hdfs::RpcConnection::request_bytes_max) rpc.messages.push_back("ada m " + request);
  }
  return rpc;
}

template <class T>
Task<Result<T>> take_from(Stream& stream, ReceiveBuffer& in, Result<std::optional<T>> (*take)(BytesView&)) {
  while (true) {
    BytesView left = in.view();
    CO_TRY(auto taken, take(left));
    in.skip(in.view().size() - left.size());
    if (taken) co_return std::move(*taken);
    CO_TRY_STATUS(co_await receive(stream, in, read_bytes));
  }
}

/// An operation, the status that ends a read, and packets.
Task<Status> decode_hdfs_data(StreamPointer stream, DecodedMessages& out) {
  ReceiveBuffer in;
  CO_TRY(const auto operation, co_await take_from(*stream, in, hdfs::take_operation));
  hdfs::put_operation(out.emplace_back(), operation);
  CO_TRY(const auto status, co_await take_from(*stream, in, hdfs::take_read_status));
  out.push_back(hdfs::proto::TransferStatus_Name(status));
  while (true) {
    CO_TRY(const auto packet, hdfs::receive_packet(in));
    if (packet)
      out.push_back(fmt::format("{} {} {}", packet->sequence, packet->last, packet->data));
    else
      CO_TRY_STATUS(co_await receive(*stream, in, read_bytes));
  }
}

Protocol hdfs_data(std::string name, const std::vector<Bytes>& payloads) {
  Protocol data{std::move(name), decode_hdfs_data};
  hdfs::proto::ChecksumBlock checksum;
  hdfs::proto::Block& block = *checksum.mutable_header()->mutable_block();
  block.set_pool(Bytes(200, 'p'));  // the operation's length takes two bytes
  block.set_id(1);
  block.set_generation(1);
  Bytes operation;
  hdfs::put_operation(operation, checksum);
  data.add(operation, operation);
  data.add("\x02\x08\x06", "CHECKSUM_OK");
  hdfs::PacketWriter packets(0);
  int sequence = 0;
  for (const Bytes& payload : payloads) {
    const Bytes header = payload.empty() ? packets.sync() : packets.next_header(payload);
    data.add(header + payload, fmt::format("{} false {}", sequence++, payload));
  }
  data.add(packets.end(), fmt::format("{} true ", sequence));
  return data;
}

// BitTorrent.

const Bytes swarm_id(20, 's'), caller_id(20, 'c'), callee_id(20, 'd');

Task<Status> take_peer_messages(swarms::Link& link, DecodedMessages& out) {
  out.push_back(link.theirs.peer_id);
  while (true) {
    BytesView rest = link.in;
    CO_TRY(const auto message, swarms::take_message(rest));
    if (message) swarms::append_message(out.emplace_back(), *message);
    link.in.erase(0, link.in.size() - rest.size());
    if (!message) CO_TRY_STATUS(co_await link.receive());
  }
}

Task<Status> accept_peer(StreamPointer stream, DecodedMessages& out) {
  sim::SeededRandom random(1);
  swarms::Link link(std::move(stream));
  const auto served = [] { return std::vector<swarms::Link::Swarms>{{swarm_id}}; };
  CO_TRY_STATUS(co_await link.accept(served, callee_id, random));
  co_return co_await take_peer_messages(link, out);
}

Task<Status> call_peer_encrypted(StreamPointer stream, DecodedMessages& out) {
  sim::SeededRandom random(2);
  swarms::Link link(std::move(stream));
  CO_TRY_STATUS(co_await link.open({swarm_id}, caller_id, true, random));
  co_return co_await take_peer_messages(link, out);
}

void add_peer_messages(Protocol& peer) {
  using enum swarms::MessageId;
  const std::vector<swarms::PeerMessage> messages = {{.id = keep_alive},
                                                     {.id = unchoke},
                                                     {.id = bitfield},
                                                     {.id = request, .block = {1, 2, 3}},
                                                     {.id = piece, .payload = "a"},
                                                     {.id = piece},
                                                     {.id = keep_alive}};
  for (const swarms::PeerMessage& message : messages) {
    Bytes encoded;
    swarms::append_message(encoded, message);
    peer.add(encoded, encoded);
  }
}

Protocol plain_peer() {
  Protocol peer{"BitTorrent", accept_peer};
  peer.add(swarms::Handshake{swarm_id, caller_id}.encode(), caller_id);
  add_peer_messages(peer);
  return peer;
}

struct EncryptedHandshake {
  Bytes of_caller, of_callee;
};

/// Both sides have fixed seeds, so each run gets one step further with what the other side wrote in the last.
EncryptedHandshake record_encrypted_handshake() {
  EncryptedHandshake sent;
  for (int step = 0; step < 3; ++step) {
    sent.of_caller = decode_cut_stream(call_peer_encrypted, sent.of_callee).written;
    sent.of_callee = decode_cut_stream(accept_peer, sent.of_caller).written;
  }
  return sent;
}

std::vector<Protocol> encrypted_peers() {
  const EncryptedHandshake sent = record_encrypted_handshake();
  Protocol caller{"BitTorrentEncryptedCaller", accept_peer, sent.of_caller, {caller_id}};
  Protocol callee{"BitTorrentEncryptedCallee", call_peer_encrypted, sent.of_callee, {callee_id}};
  add_peer_messages(caller);  // the two sides agree on plain text behind the handshake
  add_peer_messages(callee);
  Protocol padded{"BitTorrentTooMuchPadding", accept_peer, sent.of_caller, {}, ErrorCode::corrupt};
  padded.bytes.insert(swarms::public_key_bytes, 513, 'x');
  return {caller, callee, padded};
}

// Erlang.

constexpr size_t erlang_packets = 3;

/// The packets of a handshake, then frames.
Task<Status> decode_erlang(StreamPointer stream, DecodedMessages& out) {
  applications::Wire wire(std::move(stream));
  while (out.size() < erlang_packets) {
    CO_TRY(Bytes packet, co_await wire.packet());
    out.push_back(std::move(packet));
  }
  while (true) {
    CO_TRY(const auto frame, wire.take_frame());
    if (frame)
      out.emplace_back(*frame);
    else
      CO_TRY_STATUS(co_await wire.fill_frame());
  }
}

Protocol erlang() {
  Protocol peer{"Erlang", decode_erlang};
  for (const Bytes& packet : std::array<Bytes, erlang_packets>{"sok", "", numbered(260)})
    peer.add(applications::framed_packet(packet), packet);
  for (const Bytes& frame : small_payloads) peer.add(with_length(frame), frame);
  return peer;
}

// Ledgers.

Task<Status> decode_bitcoin(StreamPointer stream, DecodedMessages& out) {
  return take_all(std::move(stream), out, [](Bytes& in) -> Result<std::optional<Bytes>> {
    TRY(const auto frame, bitcoin::parse_frame(in));
    if (!frame) return std::nullopt;
    TRY(const auto message, bitcoin::decode_message(frame->command, frame->payload));
    in.erase(0, frame->bytes);
    return message ? bitcoin::encode_message(*message) : "unknown";
  });
}

Protocol bitcoin_peer() {
  Protocol peer{"Bitcoin", decode_bitcoin};
  const std::vector<bitcoin::Message> messages = {bitcoin::Version{.agent = "/test/"}, bitcoin::Verack{},
                                                  bitcoin::Ping{7}, bitcoin::Inv{}, bitcoin::GetAddr{}};
  for (const bitcoin::Message& message : messages)
    peer.add(bitcoin::encode_message(message), bitcoin::encode_message(message));
  return peer;
}

/// What a subscriber sends shows in the answers, and in the subscriptions that it has in the end.
Task<Status> decode_zmtp(StreamPointer stream, DecodedMessages& out) {
  bitcoin::zmtp::Subscriber subscriber;
  Bytes answers;
  Status status;
  while (status) {
    Bytes in;
    status = co_await read_more(*stream, in);
    if (status) status = subscriber.receive(in, answers);
  }
  out = {fmt::format("{} {} {}", subscriber.wants("rawtx"), subscriber.wants("rawblock"), answers.contains("PONGhi"))};
  co_return status;
}

Protocol zmtp_subscriber() {
  using namespace std::string_literals;
  const Bytes ready = "\x04\x19\x05READY\x0bSocket-Type\0\0\0\x03SUB"s, ping = "\x04\x09\x04PING\0\0hi"s;
  const Bytes empty_message = "\0\0"s, long_subscription = "\x02\0\0\0\0\0\0\0\x06\x01rawtx"s;
  return {"Zmtp",
          decode_zmtp,
          bitcoin::zmtp::greeting() + ready + empty_message + long_subscription + ping,
          {"true false true"}};
}

Task<Status> decode_miner(StreamPointer stream, DecodedMessages& out) {
  return take_all(std::move(stream), out, [](Bytes& in) -> Result<std::optional<Bytes>> {
    TRY(auto received, ledgers::mining::parse_message(in));
    if (!received) return std::nullopt;
    in.erase(0, received->bytes);
    return ledgers::mining::encode_message(std::move(received->message));
  });
}

Protocol ethereum_miner() {
  using namespace ledgers::mining;
  Protocol peer{"EthereumMiner", decode_miner};
  for (const Message& message : std::vector<Message>{Hello{}, Ping{}, GetBlocks{}, Transactions{}, Pong{}})
    peer.add(encode_message(message), encode_message(message));
  return peer;
}

Task<Status> decode_redis(std::unique_ptr<Stream> stream, DecodedMessages& messages) {
  ClientInput input(*stream);
  keys::resp::RequestReader reader(1 << 20);
  while (true) {
    BytesView rest = input.rest();
    CO_TRY(std::optional<Bytes> request, reader.take(rest));
    input.take(input.rest().size() - rest.size());
    if (request)
      messages.push_back(std::move(*request));
    else
      CO_TRY_STATUS(co_await input.receive());
  }
}

Protocol redis_requests() {
  Protocol redis{"Redis", decode_redis};
  redis.add("*3\r\n$3\r\nset\r\n$0\r\n\r\n$4\r\n\r\n\r\n\r\n", keys::resp::pack({"set", "", "\r\n\r\n"}));
  redis.add("\r\n*0\r\nget 'a b'\r\n", keys::resp::pack({"get", "a b"}));
  redis.add("ping\n", keys::resp::pack({"ping"}));
  return redis;
}

Task<Status> decode_zookeeper(std::unique_ptr<Stream> stream, DecodedMessages& messages) {
  ClientInput input(*stream);
  while (true) {
    CO_TRY(const std::optional<BytesView> frame, keys::zookeeper::first_frame(input.rest(), 1 << 20));
    if (frame)
      input.take(keys::zookeeper::frame_length_bytes + messages.emplace_back(*frame).size());
    else
      CO_TRY_STATUS(co_await input.receive());
  }
}

Protocol zookeeper_requests() {
  Protocol zookeeper{"ZooKeeper", decode_zookeeper};
  for (const Bytes& request : small_payloads) zookeeper.add(with_length(request), request);
  return zookeeper;
}

Task<Status> decode_openwire(StreamPointer stream, DecodedMessages& out) {
  queues::openwire::FrameDecoder decoder;
  co_return co_await take_all(std::move(stream), out, [&](Bytes& in) -> Result<std::optional<Bytes>> {
    BytesView rest = in;
    const auto frame = decoder.take(rest, queues::openwire::Frame::head_bytes);
    std::optional<Bytes> decoded;
    if (frame) decoded = fmt::format("{} {}", frame->is_cut, frame->bytes);
    in.erase(0, in.size() - rest.size());
    return decoded;
  });
}

Protocol openwire_frames() {
  constexpr size_t head_bytes = queues::openwire::Frame::head_bytes;
  Protocol openwire{"OpenWire", decode_openwire};
  openwire.add(with_length(numbered(head_bytes + 9)), "true " + numbered(head_bytes));
  for (const Bytes& frame : small_payloads) openwire.add(with_length(frame), "false " + frame);
  return openwire;
}

Task<Status> decode_postgres(std::unique_ptr<Stream> stream, DecodedMessages& messages) {
  ClientInput input(*stream);
  while (true) {
    const auto message = streams::postgres::first_message(input.rest(), 1 << 20);
    if (!message) co_return fail(ErrorCode::corrupt, "{}", message.error().message);
    if (*message) {
      messages.emplace_back((*message)->body);
      input.take((*message)->size);
    } else {
      CO_TRY_STATUS(co_await input.receive());
    }
  }
}

Protocol postgres_messages() {
  Protocol postgres{"PostgreSql", decode_postgres};
  for (const Bytes& body : small_payloads) {
    Bytes message;
    streams::postgres::append_message(message, streams::postgres::frontend::copy_data, body);
    postgres.add(message, body);
  }
  return postgres;
}

std::vector<Protocol> protocols() {
  using enum cql::wire::Version;
  using enum cql::wire::Compression;
  const std::vector<Bytes> cql_segments = {"", numbered(cql_body_size_max), "", numbered(cql_body_size_max + 1), "a"};
  const std::vector<Bytes> compressible = {"", "a", Bytes(300, 'a'), ""};
  std::vector<Protocol> all = {
      http_requests(),
      http_limit("HttpHeadLimit", "", "GET /a HTTP/1.1\r\nHost: ", "\r\n\r\n", "", "/a [] 1 keep ",
                 ErrorCode::too_large),
      http_limit("HttpChunkHeaderLimit", chunked_request, "1;", "\r\n", "b\r\n0\r\n\r\n", "/a [] 2 keep b",
                 ErrorCode::corrupt),
      http_limit("HttpTrailerLimit", chunked_request, "0\r\nA: ", "\r\n\r\n", "", "/a [] 2 keep ", ErrorCode::corrupt),
      http_responses(),
      websocket(),
      cql_requests("Cql4", v4, none, small_payloads),
      cql_requests("Cql4Compressed", v4, lz4, compressible),
      cql_requests("Cql4Large", v4, none, cql_segments),
      cql_requests("Cql5", v5, none, small_payloads),
      cql_requests("Cql5Compressed", v5, lz4, compressible),
      cql_requests("Cql5Large", v5, lz4, cql_segments),
      kafka_requests("Kafka", small_payloads),
      kafka_requests("KafkaLarge", large_payloads),
      rpc_frames("Rpc", small_payloads),
      rpc_frames("RpcLarge", large_payloads),
      hdfs_calls("HdfsCalls", small_payloads),
      hdfs_calls("HdfsCallsLarge", {"a", numbered(hdfs::RpcConnection::request_bytes_max), ""}),
      hdfs_data("HdfsData", small_payloads),
      hdfs_data("HdfsDataLarge", large_payloads),
      redis_requests(),
      zookeeper_requests(),
      openwire_frames(),
      postgres_messages(),
      plain_peer(),
      erlang(),
      bitcoin_peer(),
      zmtp_subscriber(),
      ethereum_miner(),
  };
  std::ranges::move(encrypted_peers(), std::back_inserter(all));
  return all;
}

// The property.

/// Longer streams are cut at every byte in one run, but not at each byte in a run of its own.
constexpr size_t short_stream_bytes = 4096;

Cuts at_every_byte(size_t size) {
  Cuts cuts(size);
  std::iota(cuts.begin(), cuts.end(), 0);
  return cuts;
}

/// Pieces of one byte up to all bytes, each order of magnitude as likely as the others.
Cuts at_random(size_t size, Random& random) {
  Cuts cuts;
  for (size_t offset = 0; offset < size; offset += 1 + random.below(1 << random.below(std::bit_width(size))))
    cuts.push_back(offset);
  return cuts;
}

class StreamDecoders : public testing::TestWithParam<Protocol> {
 protected:
  testing::AssertionResult decodes_as_in_one_piece(const Cuts& cuts) const {
    const DecodedStream cut = decode_cut_stream(protocol_.decoder, protocol_.bytes, cuts);
    if (cut.messages == whole_.messages && cut.written == whole_.written && cut.end.code == whole_.end.code)
      return testing::AssertionSuccess();
    return testing::AssertionFailure() << "cut at " << testing::PrintToString(cuts) << ": " << cut.messages.size()
                                       << " messages, then " << cut.end.to_string();
  }

  const Protocol& protocol_ = GetParam();
  const DecodedStream whole_ = decode_cut_stream(protocol_.decoder, protocol_.bytes);
  sim::SeededRandom random_{1};
};

TEST_P(StreamDecoders, MessagesDecodeAsTheyDoInOnePiece) {
  ASSERT_EQ(whole_.messages, protocol_.messages) << whole_.end.to_string();
  ASSERT_EQ(whole_.end.code, protocol_.end) << whole_.end.to_string();
  const size_t size = protocol_.bytes.size();
  ASSERT_TRUE(decodes_as_in_one_piece(at_every_byte(size)));
  for (int run = 0; run < 100; ++run) ASSERT_TRUE(decodes_as_in_one_piece(at_random(size, random_)));
  for (size_t offset = 1; size <= short_stream_bytes && offset < size; ++offset) {
    ASSERT_TRUE(decodes_as_in_one_piece({offset}));
    ASSERT_TRUE(decodes_as_in_one_piece({offset, offset + 1}));
  }
}

/// Only the messages are compared: a decoder may notice damage later when the stream is cut, or not before its end.
TEST_P(StreamDecoders, DamagedStreamsGiveTheSameMessagesHoweverTheyAreCut) {
  const int runs = protocol_.bytes.size() <= short_stream_bytes ? 200 : 20;
  for (int run = 0; run < runs; ++run) {
    Bytes bytes = protocol_.bytes;
    const size_t offset = random_.below(bytes.size());
    const Bytes copied = bytes.substr(random_.below(bytes.size()), random_.below(4));
    bytes.replace(offset, random_.below(3), copied);
    const Cuts cuts =
        bytes.size() <= short_stream_bytes ? at_every_byte(bytes.size()) : at_random(bytes.size(), random_);
    ASSERT_EQ(decode_cut_stream(protocol_.decoder, bytes, cuts).messages,
              decode_cut_stream(protocol_.decoder, bytes).messages)
        << "run " << run << ", damaged at " << offset;
  }
}

INSTANTIATE_TEST_SUITE_P(AllProtocols, StreamDecoders, testing::ValuesIn(protocols()),
                         testing::PrintToStringParamName());

}  // namespace asterism::stream_decoders_test
