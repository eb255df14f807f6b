#include "services/content/identity/peer_id.h"

#include "engine/base/utf8.h"

namespace asterism::content {

constexpr size_t inlined_key_bytes_max = 42, hashed_key_bytes = 32, shown_id_characters_max = 200;

PeerId PeerId::of(const PublicKey& key) {
  Bytes encoded = key.encode();
  if (encoded.size() > inlined_key_bytes_max) return {{.function = hash_function::sha2_256, .digest = sha256(encoded)}};
  return {{.function = hash_function::identity, .digest = std::move(encoded)}};
}

Result<PeerId> PeerId::decode(BytesView bytes) {
  ByteReader in(bytes);
  Multihash hash = Multihash::read(in);
  const bool is_inlined = hash.is_identity() && !hash.digest.empty() && hash.digest.size() <= inlined_key_bytes_max;
  const bool is_hashed = hash.function == hash_function::sha2_256 && hash.digest.size() == hashed_key_bytes;
  if (in.failed() || !in.at_end() || !(is_inlined || is_hashed))
    return fail(ErrorCode::invalid_argument, "invalid peer id: it is not the multihash of a key");
  return PeerId{std::move(hash)};
}

Result<PeerId> PeerId::parse(std::string_view text) {
  const auto invalid = [&](std::string_view why) {
    return fail(ErrorCode::invalid_argument, "invalid peer id \"{}\": {}",
                to_utf8(text.substr(0, shown_id_characters_max)), why);
  };
  Bytes hash;
  if (text.starts_with('1') || text.starts_with("Qm")) {
    Result<Bytes> bytes = from_digits(Multibase::base58btc, text);
    if (!bytes) return invalid(bytes.error().message);
    hash = std::move(*bytes);
  } else {
    const Result<Cid> cid = Cid::parse(text);
    if (!cid) return invalid("it is neither base 58 nor a CID");
    if (cid->codec != codec::libp2p_key) return invalid("its codec is not libp2p-key");
    hash = cid->hash.bytes();
  }
  Result<PeerId> id = decode(hash);
  if (!id) return invalid("it is not the multihash of a key");
  return id;
}

std::string PeerId::text() const { return to_digits(Multibase::base58btc, bytes()); }

std::optional<PublicKey> PeerId::public_key() const {
  if (!hash.is_identity()) return std::nullopt;
  Result<PublicKey> key = PublicKey::decode(hash.digest);
  if (!key) return std::nullopt;
  return std::move(*key);
}

}  // namespace asterism::content
