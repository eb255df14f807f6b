#include <gtest/gtest.h>
#include <openssl/core_names.h>
#include <openssl/x509.h>

#include "services/content/identity/multiaddr.h"
#include "services/content/identity/openssl.h"

namespace asterism::content::identity_test {

constexpr std::string_view inlined_id = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";
constexpr std::string_view hashed_id = "QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N";

Bytes unhex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes));
  return bytes;
}

struct Signed {
  PublicKey key;
  Bytes signature;
};

Signed sign_with(KeyType type, EVP_PKEY* generated, BytesView message) {
  const OpenSsl<EVP_PKEY> key(generated);
  if (type == KeyType::secp256k1)
    EVP_PKEY_set_utf8_string_param(key.get(), OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "compressed");
  Bytes der(static_cast<size_t>(i2d_PUBKEY(key.get(), nullptr)), '\0');
  unsigned char* at = writable_octets(der.data());
  i2d_PUBKEY(key.get(), &at);
  if (type == KeyType::secp256k1) der.erase(0, der.size() - 33);
  const OpenSsl<EVP_MD_CTX> context(EVP_MD_CTX_new());
  Bytes signature(512, '\0');
  size_t size = signature.size();
  EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get());
  EVP_DigestSign(context.get(), writable_octets(signature.data()), &size, octets(message), message.size());
  return {{.type = type, .data = der}, signature.substr(0, size)};
}

TEST(Keys, Ed25519SignsAsInRfc8032) {
  const PrivateKey key(unhex("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb"));
  EXPECT_EQ(to_hex(key.public_key().encode()),
            "080112203d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c");
  EXPECT_TRUE(to_hex(key.sign("r")).starts_with("92a009a9f0d4cab8720e820b5f642540"));
  EXPECT_TRUE(key.public_key().verify("r", key.sign("r")));
  EXPECT_FALSE(key.public_key().verify("s", key.sign("r")));
  EXPECT_FALSE(key.public_key().verify("r", ""));
}

TEST(Keys, TheOtherTypesVerify) {
  for (const Signed& each :
       {sign_with(KeyType::rsa, EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{2048}), "text"),
        sign_with(KeyType::ecdsa, EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), "text"),
        sign_with(KeyType::secp256k1, EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "secp256k1"), "text")}) {
    const PublicKey key = PublicKey::decode(each.key.encode()).value();
    EXPECT_TRUE(key.verify("text", each.signature));
    EXPECT_FALSE(key.verify("other", each.signature));
    EXPECT_EQ(PeerId::of(key).public_key().has_value(), key.type == KeyType::secp256k1);
  }
  const Signed weak = sign_with(KeyType::rsa, EVP_PKEY_Q_keygen(nullptr, nullptr, "RSA", size_t{1024}), "text");
  EXPECT_FALSE(weak.key.verify("text", weak.signature));
}

TEST(Keys, APublicKeyHasOneEncoding) {
  const Bytes good = PrivateKey(Bytes(32, 'k')).public_key().encode();
  EXPECT_TRUE(PublicKey::decode(good));
  for (const Bytes& bad : {good + "\x18\x01", good.substr(2) + good.substr(0, 2), good.substr(0, 35), Bytes(),
                           "\x08\x09" + good.substr(2), Bytes("\x08\x01\x12\x01k")})
    EXPECT_FALSE(PublicKey::decode(bad)) << to_hex(bad);
}

TEST(PeerIds, AreReadInBase58AndAsCids) {
  EXPECT_EQ(PeerId::parse("bafzbeie5745rpv2m6tjyuugywy4d5ewrqgqqhfnf445he3omzpjbx5xqxe").value().text(), hashed_id);
  const PeerId id = PeerId::parse(inlined_id).value();
  EXPECT_EQ(PeerId::of(id.public_key().value()).text(), inlined_id);
  EXPECT_TRUE(id.cid().text(Multibase::base36).starts_with("k51"));
  EXPECT_EQ(PeerId::parse(id.cid().text(Multibase::base36)).value(), id);
  for (const char* bad : {"", "1", "12D3KooW", "Qm0", "example.com", "bafkqaaa"})
    EXPECT_FALSE(PeerId::parse(bad)) << bad;
}

TEST(Multiaddrs, TextAndBytesAgree) {
  EXPECT_EQ(to_hex(Multiaddr::parse("/ip4/192.0.2.42/tcp/443").value().bytes()), "04c000022a0601bb");
  for (const std::string& text : std::vector<std::string>{"/ip6/fd00::7/tcp/1", "/dns4/node-1.example/tcp/65535",
                                                          fmt::format("/dns/a/tcp/4001/p2p/{}", inlined_id)})
    EXPECT_EQ(Multiaddr::decode(Multiaddr::parse(text).value().bytes()).value().text(), text);
  EXPECT_EQ(Multiaddr::of({"::ffff:10.0.0.1", 7}).text(), "/ip4/10.0.0.1/tcp/7");
  EXPECT_EQ(Multiaddr::of({"localhost", 7}).text(), "/dns/localhost/tcp/7");
}

TEST(Multiaddrs, OtherTransportsDifferFromMistakes) {
  for (const char* text : {"/ip4/10.0.0.1/udp/1/quic-v1", "/ip4/10.0.0.1/tcp/1/ws", "/dnsaddr/example.com"})
    EXPECT_EQ(Multiaddr::parse(text).error().code, ErrorCode::unsupported) << text;
  for (const char* text : {"", "10.0.0.1:1", "/ip4/10.0.0/tcp/1", "/ip4/10.0.0.1/tcp/65536", "/ip4/10.0.0.1/tcp",
                           "/dns/a b/tcp/1", "/ip6/::1/tcp/1/p2p/x"})
    EXPECT_EQ(Multiaddr::parse(text).error().code, ErrorCode::invalid_argument) << text;
  EXPECT_EQ(Multiaddr::decode(unhex("040a00000191020fa1cd03")).error().code, ErrorCode::unsupported);
  EXPECT_EQ(Multiaddr::decode(unhex("040a00")).error().code, ErrorCode::invalid_argument);
}

TEST(Multiaddrs, OnlyTheRangesOfLansArePrivate) {
  for (const char* host : {"10.1.2.3", "172.16.0.1", "172.31.255.1", "192.168.0.1", "fd12::1"})
    EXPECT_TRUE(Multiaddr::of({host, 1}).is_private()) << host;
  for (const char* host : {"172.32.0.1", "169.254.0.1", "192.0.2.1", "0.0.0.0", "fe80::1", "10.example", "127.0.0.1"})
    EXPECT_FALSE(Multiaddr::of({host, 1}).is_private()) << host;
  EXPECT_TRUE(Multiaddr::of({"0:0:0:0:0:0:0:1", 1}).is_loopback());
  EXPECT_FALSE(Multiaddr::parse("/dns/127.0.0.1/tcp/1").value().is_loopback());
}

}  // namespace asterism::content::identity_test
