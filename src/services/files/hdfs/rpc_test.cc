#include "services/files/hdfs/rpc.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>

#include "engine/base/base64.h"
#include "services/files/hdfs/client_protocol.h"
#include "services/files/hdfs/rpc.pb.h"

namespace asterism::hdfs {
namespace rpc_test {

const Bytes plain = std::string("hrpc\x09\x00\x00", 7), sasl = std::string("hrpc\x09\x00\xdf", 7);

Bytes frame(std::initializer_list<const google::protobuf::MessageLite*> messages) {
  Bytes body, out;
  for (const auto* message : messages) put_message(body, *message);
  ByteWriter(out).u32_be(static_cast<uint32_t>(body.size()));
  return out + body;
}

proto::RpcRequestHeader header(int32_t id) {
  proto::RpcRequestHeader message;
  message.set_kind(proto::RpcRequestHeader::PROTOCOL_BUFFER);
  message.set_call_id(id);
  return message;
}

Bytes context(const std::string& user) {
  proto::ConnectionContext message;
  message.mutable_user()->set_effective(user);
  const auto head = header(-3);
  return frame({&head, &message});
}

Bytes call(int32_t id, const std::string& path) {
  proto::CallHeader named;
  named.set_method("getFileInfo");
  named.set_protocol(std::string(client_protocol));
  proto::PathRequest request;
  request.set_path(path);
  const auto head = header(id);
  return frame({&head, &named, &request});
}

Bytes sasl_frame(proto::RpcSasl::State state, const std::string& method) {
  proto::RpcSasl message;
  message.set_state(state);
  if (!method.empty()) {
    proto::RpcSasl::Auth& auth = *message.add_auths();
    auth.set_method(method);
    auth.set_mechanism("");
  }
  const auto head = header(-33);
  return frame({&head, &message});
}

/// The first answer in `bytes`, which loses it; `body` gets what follows the header.
proto::RpcResponseHeader take_answer(BytesView& bytes, Bytes* body = nullptr) {
  ByteReader reader(bytes);
  BytesView answer = reader.raw(reader.u32_be());
  EXPECT_FALSE(reader.failed());
  bytes = reader.rest();
  proto::RpcResponseHeader head;
  EXPECT_TRUE(take_message(answer, head, 4096).value_or(false));
  if (body != nullptr) *body = answer;
  return head;
}

struct Rpc : testing::Test {
  RpcConnection connection;
  std::vector<RpcCall> calls;
  Bytes answers;

  Status receive(BytesView bytes) { return connection.receive(bytes, calls, answers); }
};

TEST_F(Rpc, CallsArriveHoweverTheirBytesAreCut) {
  const auto ping = header(-4);
  const Bytes all = plain + context("ada") + call(0, "/a") + frame({&ping}) + call(7, "/b");
  for (const size_t step : {size_t{1}, size_t{3}, size_t{50}, all.size()}) {
    RpcConnection fresh;
    calls.clear();
    for (size_t at = 0; at < all.size(); at += step)
      ASSERT_TRUE(fresh.receive(BytesView(all).substr(at, step), calls, answers));
    ASSERT_EQ(calls.size(), 2u);
    EXPECT_EQ(calls[0].id, 0);
    EXPECT_EQ(calls[1].id, 7);
    EXPECT_EQ(calls[1].user, "ada");
    EXPECT_EQ(calls[1].protocol, client_protocol);
    const auto decoded = decode_call(calls[1].method, calls[1].request);
    ASSERT_TRUE(decoded);
    EXPECT_EQ(std::get<GetFileInfo>(**decoded).request.path(), "/b");
  }
  EXPECT_EQ(answers, "");
}

TEST_F(Rpc, NegotiationLeadsToSimple) {
  ASSERT_TRUE(receive(sasl + sasl_frame(proto::RpcSasl::NEGOTIATE, "")));
  BytesView left = answers;
  Bytes body;
  EXPECT_EQ(static_cast<int32_t>(take_answer(left, &body).call_id()), -33);
  BytesView offered = body;
  proto::RpcSasl offer;
  ASSERT_TRUE(take_message(offered, offer, 4096).value_or(false));
  EXPECT_EQ(offer.state(), proto::RpcSasl::NEGOTIATE);
  ASSERT_EQ(offer.auths_size(), 1);
  EXPECT_EQ(offer.auths(0).method(), "SIMPLE");
  answers.clear();
  ASSERT_TRUE(receive(sasl_frame(proto::RpcSasl::INITIATE, "SIMPLE") + context("ada") + call(1, "/")));
  EXPECT_EQ(answers, "");
  EXPECT_EQ(calls.size(), 1u);
}

/// What a client answers to `challenge` that has this token (RFC 2831).
Bytes prove(const proto::Token& token, const Bytes& challenge) {
  const auto md5 = [](const Bytes& text) {
    Bytes digest(16, '\0');
    EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr, EVP_md5(), nullptr);
    return digest;
  };
  const size_t begin = challenge.find("nonce=\"") + 7;
  const std::string nonce = challenge.substr(begin, challenge.find('"', begin) - begin);
  const std::string name = to_base64(token.identifier());
  const Bytes session = md5(name + ":default:" + to_base64(token.password())) + ":" + nonce + ":c";
  const Bytes proof =
      md5(to_hex(md5(session)) + ":" + nonce + ":00000001:c:auth:" + to_hex(md5("AUTHENTICATE:/default")));
  return fmt::format(R"(username="{}",realm="default",nonce="{}",nc=00000001,cnonce="c",digest-uri="/default",)"
                     R"(response={},qop=auth)",
                     name, nonce, to_hex(proof));
}

TEST_F(Rpc, WhereClientsLogInTheyDoSoWithATokenFirst) {
  struct : Clock {
    Instant now() const override { return {}; }
    WallTime wall_now() const override { return {1'800'000'000'000'000}; }
  } clock;
  AccessState access;
  Role ada;
  ada.name = "ada";
  ada.login = true;
  ada.password = make_verifier("secret", "salt", 4096);
  ASSERT_TRUE(access.apply(1, AccessState::create(ada)));
  const Tokens tokens(access, clock);
  proto::Token token = tokens.issue("ada", "").value();

  for (const Bytes& early : {plain, sasl + context("ada"), sasl + call(1, "/")}) {
    connection = RpcConnection(tokens, "n1");
    EXPECT_EQ(receive(early).error().code, ErrorCode::unauthorized);
  }
  for (const bool knows : {true, false}) {
    connection = RpcConnection(tokens, "n1");
    answers.clear();
    ASSERT_TRUE(receive(sasl + sasl_frame(proto::RpcSasl::NEGOTIATE, "")));
    BytesView left = answers;
    Bytes body;
    take_answer(left, &body);
    BytesView offered = body;
    proto::RpcSasl offer, reply;
    ASSERT_TRUE(take_message(offered, offer, 4096).value_or(false));
    EXPECT_EQ(offer.auths(0).method(), "TOKEN");
    if (!knows) token.set_password("guessed");
    reply.set_state(proto::RpcSasl::INITIATE);
    reply.set_token(prove(token, offer.auths(0).challenge()));
    *reply.add_auths() = offer.auths(0);
    const auto head = header(-33);
    ASSERT_EQ(receive(frame({&head, &reply})).has_value(), knows);
    EXPECT_EQ(connection.login(), "ada");
    if (!knows) continue;
    ASSERT_TRUE(receive(context("root") + call(1, "/")));
    EXPECT_EQ(calls.at(0).user, "ada") << "whatever name the client says";
  }
}

TEST_F(Rpc, OtherAuthenticationEndsTheConnection) {
  const auto status = receive(sasl + sasl_frame(proto::RpcSasl::INITIATE, "KERBEROS"));
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, ErrorCode::unauthorized);
  BytesView left = answers;
  const auto head = take_answer(left);
  EXPECT_EQ(head.status(), proto::RpcResponseHeader::FATAL);
  EXPECT_EQ(head.exception(), java::access_control);
}

TEST_F(Rpc, ALongRequestIsRefusedBeforeItIsThere) {
  const Bytes large = call(5, Bytes(RpcConnection::request_bytes_max, 'x'));
  ASSERT_TRUE(receive(plain + context("ada") + large.substr(0, 100)));
  BytesView left = answers;
  const auto head = take_answer(left);
  EXPECT_EQ(head.call_id(), 5u);
  EXPECT_EQ(head.status(), proto::RpcResponseHeader::ERROR);
  EXPECT_NE(head.message().find("1048576 are allowed"), std::string::npos) << head.message();
  answers.clear();
  ASSERT_TRUE(receive(large.substr(100) + call(6, "/")));
  EXPECT_EQ(answers, "");
  ASSERT_EQ(calls.size(), 1u);
  EXPECT_EQ(calls[0].id, 6);
}

TEST_F(Rpc, OtherVersionsHearWhichOneIsServed) {
  EXPECT_FALSE(receive(std::string("hrpc\x07\x00\x00", 7)));
  BytesView left = answers;
  const auto head = take_answer(left);
  EXPECT_EQ(head.server_version(), 9u);
  EXPECT_EQ(head.exception(), java::version_mismatch);
}

TEST_F(Rpc, WhatIsNoRpcEndsTheConnection) {
  EXPECT_FALSE(receive("GET / HTTP/1.1\r\n"));
  EXPECT_EQ(answers, "");
}

TEST_F(Rpc, ACallNeedsTheContext) {
  EXPECT_FALSE(receive(plain + call(1, "/")));
  EXPECT_TRUE(calls.empty());
  BytesView left = answers;
  EXPECT_EQ(take_answer(left).status(), proto::RpcResponseHeader::FATAL);
}

TEST(RpcAnswers, CarryTheirCall) {
  Bytes out;
  proto::ResultResponse response;
  response.set_result(true);
  put_answer(out, 3, response);
  put_error(out, 4, Error{ErrorCode::not_found, "/a is not there"});
  put_unknown_method(out, {.id = 5, .user = {}, .protocol = "P", .method = "m", .request = {}});
  BytesView left = out;
  Bytes body;
  EXPECT_EQ(take_answer(left, &body).call_id(), 3u);
  EXPECT_EQ(body, std::string("\x02\x08\x01", 3));
  const auto error = take_answer(left);
  EXPECT_EQ(error.call_id(), 4u);
  EXPECT_EQ(error.exception(), "java.io.FileNotFoundException");
  EXPECT_EQ(error.message(), "/a is not there");
  EXPECT_EQ(take_answer(left).error_detail(), proto::RpcResponseHeader::NO_SUCH_METHOD);
  EXPECT_TRUE(left.empty());
}

}  // namespace rpc_test
}  // namespace asterism::hdfs
