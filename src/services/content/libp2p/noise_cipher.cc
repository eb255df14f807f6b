#include "services/content/libp2p/noise_cipher.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/content/identity/openssl.h"

namespace asterism::content {

namespace {

constexpr size_t noise_length_bytes = 2, noise_nonce_bytes = 12, noise_counter_offset = 4;

/// With its length; that of the length alone while this is incomplete.
size_t noise_frame_size(BytesView begun) {
  if (begun.size() < noise_length_bytes) return noise_length_bytes;
  return noise_length_bytes + load_big_endian<uint16_t>(begun.data());
}

}  // namespace

NoiseCipher::NoiseCipher(BytesView key) : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  ASSERT(key.size() == key_bytes);
  const int done = EVP_CipherInit_ex(context_.get(), EVP_chacha20_poly1305(), nullptr, octets(key), nullptr, 1);
  ASSERT(done == 1);
}

void NoiseCipher::begin(bool encrypts, BytesView associated) {
  char nonce[noise_nonce_bytes] = {};
  store_little_endian(nonce + noise_counter_offset, nonce_++);
  const int done = EVP_CipherInit_ex(context_.get(), nullptr, nullptr, nullptr, writable_octets(nonce), encrypts);
  ASSERT(done == 1);
  apply(associated, nullptr);
}

char* NoiseCipher::apply(BytesView from, char* to) {
  if (from.empty()) return to;
  int size = 0;
  const int done =
      EVP_CipherUpdate(context_.get(), writable_octets(to), &size, octets(from), static_cast<int>(from.size()));
  ASSERT(done == 1);
  return to == nullptr ? nullptr : to + size;
}

char* NoiseCipher::append_tag(char* to) {
  int size = 0;
  const bool done = EVP_CipherFinal_ex(context_.get(), writable_octets(to), &size) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, tag_bytes, to) == 1;
  ASSERT(done);
  return to + tag_bytes;
}

Bytes NoiseCipher::seal(BytesView plaintext, BytesView associated) {
  Bytes sealed(plaintext.size() + tag_bytes, '\0');
  begin(true, associated);
  append_tag(apply(plaintext, sealed.data()));
  return sealed;
}

Bytes NoiseCipher::seal_frames(std::span<const Buffer> pieces) {
  size_t left = size_of(pieces);
  const size_t frames = (left + frame_plaintext_bytes_max - 1) / frame_plaintext_bytes_max;
  Bytes sealed = pooled_bytes(left + frames * (noise_length_bytes + tag_bytes));
  char* to = sealed.data();
  size_t frame_left = 0;
  for (BytesView piece : pieces) {
    while (!piece.empty()) {
      if (frame_left == 0) {
        frame_left = std::min(left, frame_plaintext_bytes_max);
        left -= frame_left;
        store_big_endian(to, static_cast<uint16_t>(frame_left + tag_bytes));
        to += noise_length_bytes;
        begin(true, {});
      }
      const BytesView part = piece.substr(0, frame_left);
      to = apply(part, to);
      piece.remove_prefix(part.size());
      frame_left -= part.size();
      if (frame_left == 0) to = append_tag(to);
    }
  }
  ASSERT(to == sealed.data() + sealed.size());
  return sealed;
}

Result<BytesView> NoiseCipher::open(std::span<char> message, BytesView associated) {
  if (message.size() < tag_bytes) return fail(ErrorCode::corrupt, "a message of Noise is too short");
  const BytesView text(message.data(), message.size() - tag_bytes);
  char* const tag = message.data() + text.size();
  begin(false, associated);
  apply(text, message.data());
  int size = 0;
  const bool is_authentic = EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag) == 1 &&
                            EVP_CipherFinal_ex(context_.get(), writable_octets(tag), &size) == 1;
  if (!is_authentic) return fail(ErrorCode::corrupt, "a message of Noise is not authentic");
  return text;
}

void NoiseFrames::feed(Bytes bytes) {
  ASSERT(received_.empty());
  received_ = std::move(bytes);
}

void NoiseFrames::gather(size_t size) {
  if (partial_.size() >= size) return;
  const BytesView more = BytesView(received_).substr(taken_, size - partial_.size());
  partial_ += more;
  taken_ += more.size();
}

std::optional<std::span<char>> NoiseFrames::next() {
  if (std::exchange(is_partial_taken_, false)) Bytes().swap(partial_);
  const BytesView rest = BytesView(received_).substr(taken_);
  if (const size_t size = noise_frame_size(rest); partial_.empty() && size <= rest.size()) {
    const std::span<char> frame(received_.data() + taken_, size);
    taken_ += size;
    return frame.subspan(noise_length_bytes);
  }
  gather(noise_length_bytes);
  gather(noise_frame_size(partial_));
  if (partial_.size() == noise_frame_size(partial_)) {
    is_partial_taken_ = true;
    return std::span(partial_).subspan(noise_length_bytes);
  }
  Bytes().swap(received_);
  taken_ = 0;
  return std::nullopt;
}

}  // namespace asterism::content
