#include "services/ledgers/evm/trie.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace asterism::ledgers {
namespace trie_test {

struct Text {
  Bytes bytes;
  Bytes encode() const { return bytes; }
  static Text decode(BytesView bytes, const HashStore*) { return {Bytes(bytes)}; }
};
using TextTrie = Trie<Text>;

TEST(Trie, TheRootOfAKnownExample) {
  TextTrie trie;
  EXPECT_EQ(trie.root(), empty_trie_root);
  trie.set("do", {"verb"});
  trie.set("dog", {"puppy"});
  trie.set("doge", {"coin"});
  trie.set("horse", {"stallion"});
  EXPECT_EQ(to_hex(trie.root().view()), "5991bb8c6514148a29db676a14ac506cd2cd5775ace63c30a4fe457715e9ac84");
}

TEST(Trie, TheRootDependsOnTheContentOnly) {
  std::mt19937_64 random(3);
  TextTrie trie;
  std::map<Bytes, Bytes> content;
  for (int i = 0; i < 3000; ++i) {
    // Short keys of few letters: prefixes of one another, neighbours and repetitions.
    Bytes key;
    for (uint64_t length = random() % 5; key.size() < length;)
      key.push_back(BytesView("\x00\x01\x10\x11", 4)[random() % 4]);
    if (random() % 3 == 0) {
      trie.erase(key);
      content.erase(key);
    } else {
      content[key] = Bytes(1 + random() % 40, static_cast<char>('a' + random() % 26));
      trie.set(key, {content[key]});
    }
    if (i % 100 != 0) continue;
    TextTrie anew;
    for (const auto& [present, value] : content) anew.set(present, {value});
    ASSERT_EQ(trie.root(), anew.root());
  }
  for (const auto& [key, value] : content) {
    ASSERT_NE(trie.find(key), nullptr);
    EXPECT_EQ(trie.find(key)->bytes, value);
  }
  EXPECT_EQ(trie.find("absent"), nullptr);
  for (const auto& [key, value] : content) trie.erase(key);
  EXPECT_TRUE(trie.empty());
}

TEST(Trie, ACopyStaysAsItIs) {
  TextTrie trie;
  for (int i = 0; i < 100; ++i) trie.set(keccak256(std::to_string(i)).view(), {"value"});
  const TextTrie copy = trie;
  const Hash root = trie.root();
  trie.set(keccak256("7").view(), {"another"});
  trie.erase(keccak256("8").view());
  EXPECT_EQ(copy.root(), root);
  EXPECT_EQ(copy.find(keccak256("7").view())->bytes, "value");
  EXPECT_NE(copy.find(keccak256("8").view()), nullptr);
  EXPECT_NE(trie.root(), root);
}

TEST(Trie, AProofLeadsFromTheRootToTheValue) {
  TextTrie trie;
  const auto key = [](int i) { return Bytes(keccak256(std::to_string(i)).view()); };
  for (int i = 0; i < 300; ++i) trie.set(key(i), {"value " + std::to_string(i)});
  for (int i = 290; i < 310; ++i) {
    // Follows the references as a verifier does that has only the root and the proof.
    const std::vector<Bytes> proof = trie.proof(key(i));
    const Bytes nibbles = to_nibbles(key(i));
    BytesView rest = nibbles;
    Bytes reference = "\xa0" + Bytes(trie.root().view());
    std::optional<Bytes> found;
    for (const Bytes& bytes : proof) {
      ASSERT_EQ(reference_to(bytes), reference);
      const DecodedNode node = decode_node(bytes);
      if (node.children) {
        reference = (*node.children)[static_cast<uint8_t>(rest[0])];
        rest.remove_prefix(1);
      } else if (rest.starts_with(node.path)) {
        rest.remove_prefix(node.path.size());
        reference = node.next;
        if (rest.empty()) found = node.value;
      }
    }
    EXPECT_EQ(found, i < 300 ? std::optional<Bytes>("value " + std::to_string(i)) : std::nullopt);
  }
}

TEST(Trie, OneOverAStoreReadsWhatItNeeds) {
  class Store final : public HashStore {
   public:
    Bytes load(const Hash& hash) const override {
      ++loads;
      return nodes.at(hash);
    }
    std::map<Hash, Bytes> nodes;
    mutable int loads = 0;
  } store;
  const auto write = [&](const Hash& hash, BytesView bytes) {
    EXPECT_EQ(hash, keccak256(bytes));
    store.nodes[hash] = bytes;
  };
  const auto key = [](int i) { return Bytes(keccak256(std::to_string(i)).view()); };
  TextTrie memory;
  memory.set("", {"a value at a branch"});
  for (int i = 0; i < 1000; ++i) memory.set(key(i), {std::to_string(i)});
  const Hash first = memory.root();
  memory.write(write);
  TextTrie stored(&store, first);
  EXPECT_EQ(stored.find(key(7))->bytes, "7");
  EXPECT_LE(store.loads, 6);
  for (int i = 0; i < 1000; i += 3) {
    memory.erase(key(i));
    stored.erase(key(i));
    memory.set(key(i + 1), {"changed"});
    stored.set(key(i + 1), {"changed"});
  }
  EXPECT_EQ(stored.root(), memory.root());
  stored.write(write);
  const TextTrie second(&store, memory.root());
  EXPECT_EQ(second.find(key(3)), nullptr);
  EXPECT_EQ(second.find(key(4))->bytes, "changed");
  EXPECT_EQ(second.find(key(5))->bytes, "5");
  EXPECT_EQ(second.find("")->bytes, "a value at a branch");
  EXPECT_EQ(TextTrie(&store, first).find(key(3))->bytes, "3");  // what was written stays
  const size_t nodes = store.nodes.size();
  stored.write(write);
  EXPECT_EQ(store.nodes.size(), nodes);
}

}  // namespace trie_test
}  // namespace asterism::ledgers
