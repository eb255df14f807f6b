#include "engine/base/assert.h"
#include "services/content/libp2p/framing.h"
#include "services/content/libp2p/identify.h"
#include "services/content/libp2p/noise_handshake.h"
#include "services/content/libp2p/yamux_frame.h"

/// Any bytes give the same frames of Noise and of yamux however they are cut, and complete no handshake.
using namespace asterism;
using namespace asterism::content;

static Bytes yamux_frames_of(BytesView bytes, size_t piece_bytes) {
  YamuxDecoder decoder;
  Bytes frames;
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    for (BytesView piece = bytes.substr(at, piece_bytes); !piece.empty();) {
      const Result<std::optional<YamuxPart>> part = decoder.next(piece);
      if (!part) return frames + part.error().message;
      if (!*part) break;
      if ((*part)->is_first) (*part)->header.append_to(frames);
      frames += (*part)->data;
    }
  }
  return frames;
}

static std::vector<Bytes> noise_frames_of(BytesView bytes, size_t piece_bytes) {
  NoiseFrames decoder;
  std::vector<Bytes> frames;
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    decoder.feed(Bytes(bytes.substr(at, piece_bytes)));
    while (const std::optional<std::span<char>> frame = decoder.next())
      frames.emplace_back(frame->data(), frame->size());
  }
  return frames;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const BytesView bytes(reinterpret_cast<const char*>(data), size);
  ASSERT(yamux_frames_of(bytes, size + 1) == yamux_frames_of(bytes, size % 7 + 1));
  ASSERT(noise_frames_of(bytes, size + 1) == noise_frames_of(bytes, size % 7 + 1));
  const Result<std::optional<Framed>> framed = peek_message(bytes, multistream_line_bytes_max);
  ASSERT(!framed || !*framed || (*framed)->consumed <= size);
  const Result<Identify> told = Identify::decode(bytes);
  ASSERT(!told || told->protocols.size() <= Identify::protocols_max);
  // A handshake is slow, so few inputs get one.
  if (size % 16 != 0) return 0;
  static const PrivateKey key(sha256(""));
  struct : Random {
    uint64_t next() override { return 1; }
  } random;
  NoiseHandshake handshake(key, true, random);
  const bool is_complete = handshake.write() && handshake.read(bytes);
  ASSERT(!is_complete);
  return 0;
}
