#include "services/swarms/peer/link.h"

#include "engine/runtime/io.h"
#include "front/clients/stream_tasks.h"
#include "services/swarms/wire/digest.h"

namespace asterism::swarms {

constexpr size_t link_read_bytes = 128 << 10, padding_bytes_max = 512;
constexpr uint32_t plain_method = 1, rc4_method = 2;
constexpr BytesView verification_constant("\0\0\0\0\0\0\0\0", 8);

static Bytes obscured_swarm(const Bytes& swarm, BytesView mask) {
  Bytes hash = sha1("req2" + swarm);
  for (size_t i = 0; i < hash.size(); ++i) hash[i] = static_cast<char>(hash[i] ^ mask[i]);
  return hash;
}

/// The constant, the methods, and no padding.
static Bytes offer_methods(uint32_t methods) {
  Bytes bytes(verification_constant);
  ByteWriter(bytes).u32_be(methods);
  ByteWriter(bytes).u16_be(0);
  return bytes;
}

static std::unexpected<Error> bad_handshake() { return fail(ErrorCode::corrupt, "the encrypted handshake is wrong"); }

Task<Status> Link::receive() {
  CO_TRY(Bytes bytes, co_await read(*stream_, link_read_bytes));
  if (bytes.empty()) co_return fail(ErrorCode::closed, "the peer has closed the connection");
  if (decrypt_) decrypt_->apply(bytes);
  append_received(in, std::move(bytes));
  co_return Status();
}

Task<Status> Link::send(Bytes bytes) {
  if (encrypt_) encrypt_->apply(bytes);
  co_return co_await write(*stream_, std::move(bytes));
}

Task<Status> Link::fill(size_t size) {
  while (in.size() < size) CO_TRY_STATUS(co_await receive());
  co_return Status();
}

Task<Result<Bytes>> Link::take(size_t size, Rc4* cipher) {
  CO_TRY_STATUS(co_await fill(size));
  Bytes taken = in.substr(0, size);
  in.erase(0, size);
  if (cipher != nullptr) cipher->apply(taken);
  co_return taken;
}

Task<Status> Link::skip_padding(Bytes marker) {
  const size_t searched_bytes = padding_bytes_max + marker.size();
  while (!BytesView(in).substr(0, searched_bytes).contains(marker)) {
    if (in.size() >= searched_bytes) co_return bad_handshake();
    CO_TRY_STATUS(co_await receive());
  }
  in.erase(0, in.find(marker) + marker.size());
  co_return Status();
}

Task<Result<Bytes>> Link::exchange_keys(Random& random) {
  const Bytes secret = random_bytes(random, sha1_bytes);
  const size_t padding = random.below(padding_bytes_max);
  CO_TRY_STATUS(co_await send(raise_key("\2", secret) + random_bytes(random, padding)));
  CO_TRY(const Bytes public_key, co_await take(public_key_bytes));
  co_return raise_key(public_key, secret);
}

void Link::use_ciphers(Rc4 encrypt, Rc4 decrypt) {
  encrypt_ = encrypt;
  decrypt_ = decrypt;
  decrypt_->apply(in);
}

Task<Status> Link::begin_encrypted(Bytes swarm, Random& random) {
  CO_TRY(const Bytes shared, co_await exchange_keys(random));
  Rc4 encrypt(sha1("keyA" + shared + swarm)), decrypt(sha1("keyB" + shared + swarm));
  const Bytes no_payload(2, '\0');
  CO_TRY_STATUS(co_await send(sha1("req1" + shared) + obscured_swarm(swarm, sha1("req3" + shared)) +
                              encrypt.applied(offer_methods(plain_method | rc4_method) + no_payload)));
  CO_TRY_STATUS(co_await skip_padding(decrypt.applied(Bytes(verification_constant))));
  CO_TRY(const Bytes choice, co_await take(6, &decrypt));
  const auto method = load_big_endian<uint32_t>(choice.data());
  if (method != plain_method && method != rc4_method) co_return bad_handshake();
  CO_TRY_STATUS(co_await take(load_big_endian<uint16_t>(choice.data() + 4), &decrypt));
  if (method == rc4_method) use_ciphers(encrypt, decrypt);
  co_return Status();
}

Task<Status> Link::accept_encrypted(const Served& served, Random& random) {
  CO_TRY_STATUS(co_await fill(public_key_bytes));
  CO_TRY(const Bytes shared, co_await exchange_keys(random));
  CO_TRY_STATUS(co_await skip_padding(sha1("req1" + shared)));
  CO_TRY(const Bytes obscured, co_await take(sha1_bytes));
  Swarms all;
  for (Swarms& swarms : served()) std::ranges::move(swarms, std::back_inserter(all));
  const Bytes mask = sha1("req3" + shared);
  const auto swarm = std::ranges::find(all, obscured, [&](const Bytes& each) { return obscured_swarm(each, mask); });
  if (swarm == all.end()) co_return fail(ErrorCode::not_found, "the torrent is not served");
  Rc4 encrypt(sha1("keyB" + shared + *swarm)), decrypt(sha1("keyA" + shared + *swarm));
  CO_TRY(const Bytes offer, co_await take(14, &decrypt));
  const auto methods = load_big_endian<uint32_t>(offer.data() + 8);
  if (!offer.starts_with(verification_constant) || (methods & (plain_method | rc4_method)) == 0)
    co_return bad_handshake();
  CO_TRY_STATUS(co_await take(load_big_endian<uint16_t>(offer.data() + 12), &decrypt));
  CO_TRY(const Bytes size, co_await take(2, &decrypt));
  CO_TRY(const Bytes payload, co_await take(load_big_endian<uint16_t>(size.data()), &decrypt));
  const uint32_t method = (methods & plain_method) != 0 ? plain_method : rc4_method;
  CO_TRY_STATUS(co_await send(encrypt.applied(offer_methods(method))));
  if (method == rc4_method) use_ciphers(encrypt, decrypt);
  in.insert(0, payload);
  co_return Status();
}

Task<Status> Link::take_handshake() {
  CO_TRY(const Bytes bytes, co_await take(Handshake::bytes));
  CO_TRY(theirs, Handshake::decode(bytes));
  co_return Status();
}

Task<Status> Link::open(Swarms swarms, Bytes peer_id, bool encrypted, Random& random) {
  const Handshake own{.swarm = swarms.front(), .peer_id = std::move(peer_id), .offers_v2 = swarms.size() > 1};
  if (encrypted) CO_TRY_STATUS(co_await begin_encrypted(own.swarm, random));
  CO_TRY_STATUS(co_await send(own.encode()));
  CO_TRY_STATUS(co_await take_handshake());
  if (std::ranges::count(swarms, theirs.swarm) == 0)
    co_return fail(ErrorCode::not_found, "the peer has another torrent");
  co_return Status();
}

Task<Status> Link::accept(Served served, Bytes peer_id, Random& random) {
  CO_TRY_STATUS(co_await fill(Handshake::prefix.size()));
  if (!in.starts_with(Handshake::prefix)) CO_TRY_STATUS(co_await accept_encrypted(served, random));
  CO_TRY_STATUS(co_await fill(Handshake::bytes_before_id));
  CO_TRY(const Handshake begun, Handshake::decode(in));
  for (const Swarms& swarms : served()) {
    if (std::ranges::count(swarms, begun.swarm) == 0) continue;
    CO_TRY_STATUS(co_await send(Handshake{begun.offers_v2 ? swarms.back() : begun.swarm, peer_id}.encode()));
    co_return co_await take_handshake();
  }
  co_return fail(ErrorCode::not_found, "the torrent is not served");
}

}  // namespace asterism::swarms
