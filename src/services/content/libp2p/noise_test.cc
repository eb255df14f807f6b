#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/content/libp2p/noise_handshake.h"

namespace asterism::content::noise_test {

struct Pair {
  /// Changes the byte at `flipped` of the three messages together, if there is one.
  bool shake_hands(size_t flipped = SIZE_MAX) {
    while (!initiator.is_done()) {
      const bool initiator_writes = initiator.is_our_turn();
      Result<Bytes> message = (initiator_writes ? initiator : responder).write();
      if (!message) return false;
      if (flipped < message->size()) (*message)[flipped] ^= 1;
      flipped -= message->size();
      if (!(initiator_writes ? responder : initiator).read(*message)) return false;
    }
    return true;
  }

  sim::SeededRandom random{1};
  PrivateKey initiator_key{sha256("initiator")}, responder_key{sha256("responder")};
  NoiseHandshake initiator{initiator_key, true, random}, responder{responder_key, false, random};
};

TEST(Noise, BothSidesLearnTheOthersId) {
  Pair pair;
  ASSERT_TRUE(pair.shake_hands());
  EXPECT_EQ(pair.initiator.remote(), PeerId::of(pair.responder_key.public_key()));
  EXPECT_EQ(pair.responder.remote(), PeerId::of(pair.initiator_key.public_key()));
}

TEST(Noise, AChangedByteFailsTheHandshake) {
  for (size_t flipped = 0; flipped < 400; flipped += 9) EXPECT_FALSE(Pair().shake_hands(flipped)) << flipped;
}

TEST(Noise, FramesArriveWholeHoweverTheyAreCut) {
  const Buffers pieces{Bytes(70'000, 'a'), Bytes(), Bytes(3, 'b'),
                       Bytes(2 * NoiseCipher::frame_plaintext_bytes_max, 'c')};
  const Bytes sealed = NoiseCipher(sha256("key")).seal_frames(pieces);
  for (const size_t cut : {size_t{7}, size_t{65'538}, sealed.size()}) {
    NoiseCipher cipher(sha256("key"));
    NoiseFrames frames;
    Bytes plaintext;
    for (size_t at = 0; at < sealed.size(); at += cut) {
      frames.feed(sealed.substr(at, cut));
      while (const auto frame = frames.next()) plaintext += cipher.open(*frame).value();
    }
    EXPECT_EQ(plaintext, joined(pieces));
  }
}

TEST(Noise, AReplayedMessageIsRefused) {
  NoiseCipher receiving(sha256("key"));
  Bytes message = NoiseCipher(sha256("key")).seal("once", ""), replay = message;
  EXPECT_TRUE(receiving.open(message));
  EXPECT_EQ(receiving.open(replay).error().code, ErrorCode::corrupt);
}

}  // namespace asterism::content::noise_test
