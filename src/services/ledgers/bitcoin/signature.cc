#include "services/ledgers/bitcoin/signature.h"

#include <secp256k1_extrakeys.h>
#include <secp256k1_recovery.h>
#include <secp256k1_schnorrsig.h>

#include <algorithm>

#include "services/ledgers/bitcoin/transaction.h"
#include "services/ledgers/extended_key.h"

namespace asterism::bitcoin {
namespace {

using ledgers::curve;

constexpr uint8_t der_sequence = 0x30;
constexpr uint8_t der_integer = 0x02;
constexpr size_t signature_bytes_max = 72;

/// A positive integer in its shortest form.
bool skip_strict_integer(ByteReader& in) {
  if (in.u8() != der_integer) return false;
  const BytesView value = in.raw(in.u8());
  if (value.empty() || (value[0] & 0x80) != 0) return false;
  return value.size() == 1 || value[0] != 0 || (value[1] & 0x80) != 0;
}

/// The length before an integer, in the short form or the long one, however many zeros that begins with.
size_t read_lax_length(ByteReader& in) {
  const uint8_t first = in.u8();
  if ((first & 0x80) == 0) return first;
  BytesView digits = in.raw(first & 0x7f);
  digits.remove_prefix(std::min(digits.find_first_not_of('\0'), digits.size()));
  if (digits.size() >= sizeof(uint32_t)) in.fail();
  size_t length = 0;
  for (const char digit : digits) length = length << 8 | static_cast<uint8_t>(digit);
  return length;
}

/// Writes an integer as 32 bytes; false where it has more.
bool read_lax_integer(ByteReader& in, unsigned char* to) {
  if (in.u8() != der_integer) in.fail();
  BytesView value = in.raw(read_lax_length(in));
  value.remove_prefix(std::min(value.find_first_not_of('\0'), value.size()));
  if (value.size() > sizeof(Hash)) return false;
  std::ranges::copy(value, to + sizeof(Hash) - value.size());
  return true;
}

/// Blocks before BIP 66 contain whatever OpenSSL once took for a signature: the sequence's length does not matter, nor
/// what follows the integers, which count as positive. A number outside the group's order makes a signature that
/// matches no key.
std::optional<secp256k1_ecdsa_signature> parse_lax(BytesView signature) {
  ByteReader in(signature);
  if (in.u8() != der_sequence) return std::nullopt;
  const uint8_t length = in.u8();
  if ((length & 0x80) != 0) in.raw(length & 0x7f);
  unsigned char compact[64] = {};
  const bool r_fits = read_lax_integer(in, compact), s_fits = read_lax_integer(in, compact + 32);
  if (in.failed()) return std::nullopt;
  secp256k1_ecdsa_signature parsed;
  if (!r_fits || !s_fits || secp256k1_ecdsa_signature_parse_compact(curve(), &parsed, compact) == 0) {
    constexpr unsigned char zeros[64] = {};
    (void)secp256k1_ecdsa_signature_parse_compact(curve(), &parsed, zeros);
  }
  return parsed;
}

// The first byte of a message's signature is the sum of these and the id of its point.
constexpr int message_mark = 27, compressed_mark = 4;

Hash message_digest(BytesView message) {
  Bytes bytes;
  ByteWriter out(bytes);
  write_sized(out, "Bitcoin Signed Message:\n");
  write_sized(out, message);
  return hash256(bytes);
}

}  // namespace

bool is_strict_der(BytesView signature) {
  ByteReader in(signature);
  if (signature.size() > signature_bytes_max || in.u8() != der_sequence) return false;
  const uint8_t length = in.u8();
  return length == in.remaining() && skip_strict_integer(in) && skip_strict_integer(in) && in.at_end() && !in.failed();
}

bool has_low_s(BytesView signature) {
  const auto parsed = parse_lax(signature);
  return parsed && secp256k1_ecdsa_signature_normalize(curve(), nullptr, &*parsed) == 0;
}

bool verify_ecdsa(BytesView key, BytesView signature, const Hash& digest) {
  secp256k1_pubkey point;
  auto parsed = parse_lax(signature);
  if (!parsed || secp256k1_ec_pubkey_parse(curve(), &point, octets(key), key.size()) == 0) return false;
  secp256k1_ecdsa_signature_normalize(curve(), &*parsed, &*parsed);  // the library takes no other
  return secp256k1_ecdsa_verify(curve(), &*parsed, digest.bytes.data(), &point) == 1;
}

bool verify_schnorr(const Hash& key, BytesView signature, const Hash& digest) {
  secp256k1_xonly_pubkey point;
  return signature.size() == 64 && secp256k1_xonly_pubkey_parse(curve(), &point, key.bytes.data()) == 1 &&
         secp256k1_schnorrsig_verify(curve(), octets(signature), digest.bytes.data(), digest.bytes.size(), &point) == 1;
}

std::optional<Bytes> compressed_public_key(const Hash& private_key) {
  secp256k1_pubkey point;
  if (secp256k1_ec_pubkey_create(curve(), &point, private_key.bytes.data()) == 0) return std::nullopt;
  unsigned char bytes[33];
  size_t size = sizeof bytes;
  secp256k1_ec_pubkey_serialize(curve(), bytes, &size, &point, SECP256K1_EC_COMPRESSED);
  return Bytes(reinterpret_cast<const char*>(bytes), size);
}

std::optional<Bytes> sign_ecdsa(const Hash& private_key, const Hash& digest) {
  secp256k1_ecdsa_signature signature;
  if (secp256k1_ecdsa_sign(curve(), &signature, digest.bytes.data(), private_key.bytes.data(), nullptr, nullptr) == 0) {
    return std::nullopt;
  }
  unsigned char bytes[signature_bytes_max];
  size_t size = sizeof bytes;
  if (secp256k1_ecdsa_signature_serialize_der(curve(), bytes, &size, &signature) == 0) return std::nullopt;
  return Bytes(reinterpret_cast<const char*>(bytes), size);
}

std::optional<Bytes> sign_schnorr(const Hash& private_key, const Hash& digest) {
  secp256k1_keypair pair;
  unsigned char bytes[64];
  if (secp256k1_keypair_create(curve(), &pair, private_key.bytes.data()) == 0 ||
      secp256k1_schnorrsig_sign32(curve(), bytes, digest.bytes.data(), &pair, nullptr) == 0) {
    return std::nullopt;
  }
  return Bytes(reinterpret_cast<const char*>(bytes), sizeof bytes);
}

bool is_public_key(BytesView key) {
  secp256k1_pubkey point;
  return !key.empty() && secp256k1_ec_pubkey_parse(curve(), &point, octets(key), key.size()) == 1;
}

std::optional<Bytes> sign_message(const Hash& private_key, BytesView message) {
  secp256k1_ecdsa_recoverable_signature signature;
  if (secp256k1_ecdsa_sign_recoverable(curve(), &signature, message_digest(message).bytes.data(),
                                       private_key.bytes.data(), nullptr, nullptr) == 0)
    return std::nullopt;
  ledgers::FixedBytes<64> compact;
  int id = 0;
  secp256k1_ecdsa_recoverable_signature_serialize_compact(curve(), compact.bytes.data(), &id, &signature);
  return static_cast<char>(message_mark + compressed_mark + id) + Bytes(compact.view());
}

std::optional<Bytes> signer_of_message(BytesView signature, BytesView message) {
  if (signature.size() != 65) return std::nullopt;
  const int mark = static_cast<uint8_t>(signature[0]) - message_mark;
  secp256k1_ecdsa_recoverable_signature parsed;
  secp256k1_pubkey point;
  if (secp256k1_ecdsa_recoverable_signature_parse_compact(curve(), &parsed, octets(signature) + 1, mark & 3) == 0 ||
      secp256k1_ecdsa_recover(curve(), &point, &parsed, message_digest(message).bytes.data()) == 0)
    return std::nullopt;
  ledgers::FixedBytes<65> key;
  size_t size = key.bytes.size();
  secp256k1_ec_pubkey_serialize(curve(), key.bytes.data(), &size, &point,
                                (mark & compressed_mark) != 0 ? SECP256K1_EC_COMPRESSED : SECP256K1_EC_UNCOMPRESSED);
  return Bytes(key.view().substr(0, size));
}

Hash tapleaf_hash(uint8_t version, BytesView script) {
  Bytes leaf;
  ByteWriter out(leaf);
  out.u8(version);
  write_sized(out, script);
  return tagged_hash("TapLeaf", leaf);
}

Hash tapbranch_hash(const Hash& one, const Hash& other) {
  Bytes children;
  children.append(std::min(one, other).view()).append(std::max(one, other).view());
  return tagged_hash("TapBranch", children);
}

std::optional<TaprootKey> taproot_output_key(const Hash& internal_key, const std::optional<Hash>& root) {
  Bytes committed(internal_key.view());
  if (root) committed.append(root->view());
  const Hash tweak = tagged_hash("TapTweak", committed);
  secp256k1_xonly_pubkey internal, output;
  secp256k1_pubkey point;
  TaprootKey key;
  int has_odd_y = 0;
  if (secp256k1_xonly_pubkey_parse(curve(), &internal, internal_key.bytes.data()) == 0 ||
      secp256k1_xonly_pubkey_tweak_add(curve(), &point, &internal, tweak.bytes.data()) == 0 ||
      secp256k1_xonly_pubkey_from_pubkey(curve(), &output, &has_odd_y, &point) == 0) {
    return std::nullopt;
  }
  secp256k1_xonly_pubkey_serialize(curve(), key.x.bytes.data(), &output);
  key.has_odd_y = has_odd_y != 0;
  return key;
}

std::optional<Hash> taproot_private_key(const Hash& private_key) {
  secp256k1_keypair pair;
  secp256k1_xonly_pubkey internal;
  unsigned char bytes[32];
  Hash output;
  if (secp256k1_keypair_create(curve(), &pair, private_key.bytes.data()) == 0 ||
      secp256k1_keypair_xonly_pub(curve(), &internal, nullptr, &pair) == 0 ||
      secp256k1_xonly_pubkey_serialize(curve(), bytes, &internal) == 0) {
    return std::nullopt;
  }
  const Hash tweak = tagged_hash("TapTweak", {reinterpret_cast<const char*>(bytes), sizeof bytes});
  if (secp256k1_keypair_xonly_tweak_add(curve(), &pair, tweak.bytes.data()) == 0 ||
      secp256k1_keypair_sec(curve(), output.bytes.data(), &pair) == 0) {
    return std::nullopt;
  }
  return output;
}

}  // namespace asterism::bitcoin
