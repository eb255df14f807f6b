#include "services/queues/routing/route.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <ranges>
#include <tuple>
#include <utility>

#include "engine/base/hash.h"
#include "services/queues/message/message.h"

namespace asterism::queues {

namespace {

using Matches = std::vector<const Binding*>;

void match_key(const VirtualHost& host, const Bytes& source, const Bytes& key, Matches& matches) {
  for (auto at = host.bindings.lower_bound({.source = source, .key = key}); at != host.bindings.end(); ++at) {
    if (at->source != source || at->key != key) return;
    matches.push_back(&*at);
  }
}

/// The sorted keys of the bindings serve as a trie, so that only those are looked at whose first words fit. One walk
/// serves all routing keys of a message.
class TopicSearch {
 public:
  /// The host and the keys must outlive it.
  TopicSearch(const VirtualHost& host, std::span<const Bytes> keys) : host_(host) {
    size_t places = 0;
    for (const Bytes& key : keys) places += static_cast<size_t>(std::ranges::count(key, '.')) + 2;
    starts_.resize(places / limb_bits + 1);
    ends_ = starts_;
    words_.reserve(places);
    size_t place = 0;
    for (const Bytes& key : keys) {
      starts_[place / limb_bits] |= bit_of(place);
      for (const auto word : std::views::split(key, '.')) {
        ++place;
        words_.push_back({.text = BytesView(word), .limb = place / limb_bits, .bits = bit_of(place)});
      }
      ends_[place / limb_bits] |= bit_of(place);
      ++place;
    }
    sort_and_merge_words();
  }

  Matches run(const Bytes& source) {
    source_ = source;
    if (has_end(starts_)) match_key(host_, source_, "", matches_);
    visit_below(host_.bindings.lower_bound({.source = source_}), "", starts_);
    return std::exchange(matches_, {});
  }

 private:
  /// A set of bits. Each routing key has a place at its start and one behind each word, and the next key follows it.
  using Places = std::vector<uint64_t>;
  using Cursor = std::set<Binding>::const_iterator;
  /// The places behind a word, as far as they lie in one element of Places.
  struct Word {
    BytesView text;
    size_t limb;
    uint64_t bits;
  };

  static constexpr size_t limb_bits = 64;
  static uint64_t bit_of(size_t place) { return uint64_t{1} << place % limb_bits; }

  void sort_and_merge_words() {
    const auto order = [](const Word& word) { return std::tie(word.text, word.limb); };
    std::ranges::sort(words_, {}, order);
    size_t kept = 0;
    for (const Word& word : words_) {
      if (kept > 0 && order(words_[kept - 1]) == order(word))
        words_[kept - 1].bits |= word.bits;
      else
        words_[kept++] = word;
    }
    words_.resize(kept);
  }

  /// `pattern`: the first words of a binding's key; each is visited once. `places`: where it can end.
  void visit(Cursor at, Bytes pattern, const Places& places) {
    if (std::ranges::all_of(places, [](uint64_t bits) { return bits == 0; })) return;
    if (has_end(places))
      for (; begins_with(at, pattern) && at->key == pattern; ++at) matches_.push_back(&*at);
    pattern += '.';
    if (seek(at, pattern)) visit_below(at, pattern, places);
  }

  void visit_below(Cursor first, const Bytes& stem, const Places& places) {
    auto at = first;
    Bytes pattern = stem + '#';
    if (seek(at, pattern)) visit(at, pattern, behind_any_words(places));
    const Places next = behind_one_word(places);
    pattern.back() = '*';
    if (seek(at, pattern)) visit(at, pattern, next);
    visit_words(first, stem, next);
  }

  /// Words and bindings are both sorted, so each side skips what the other lacks.
  void visit_words(Cursor at, const Bytes& stem, const Places& next) {
    for (auto word = words_.begin(); word != words_.end();) {
      const BytesView text = word->text;
      // With one limb each word is listed once, and its places are cheaper to check than the bindings.
      if (text == "*" || text == "#" || (next.size() == 1 && (next[0] & word->bits) == 0)) {
        ++word;
      } else if (Bytes pattern = Bytes(stem).append(text); seek(at, pattern)) {
        Places behind(next.size());
        for (; word != words_.end() && word->text == text; ++word) behind[word->limb] = next[word->limb] & word->bits;
        visit(at, std::move(pattern), behind);
      } else if (begins_with(at, stem)) {
        // A later word that begins this binding's rest has its first byte that differs from this word.
        const BytesView rest = BytesView(at->key).substr(stem.size());
        const BytesView least(rest.begin(), std::ranges::mismatch(rest, text).in1 + 1);
        word = std::ranges::lower_bound(word, words_.end(), least, {}, &Word::text);
      } else {
        return;
      }
    }
  }

  Places behind_one_word(Places places) const {
    uint64_t carry = 0;
    for (size_t i = 0; i < places.size(); ++i) {
      const uint64_t inner = places[i] & ~ends_[i];
      places[i] = inner << 1 | std::exchange(carry, inner >> (limb_bits - 1));
    }
    return places;
  }

  /// The carry of an addition runs from a place to the end of its key.
  Places behind_any_words(Places places) const {
    bool carries = false;
    for (size_t i = 0; i < places.size(); ++i) {
      const uint64_t inner = ~ends_[i], sum = inner + (places[i] & inner) + (carries ? 1 : 0);
      carries = carries ? sum <= inner : sum < inner;
      places[i] |= sum ^ inner;
    }
    return places;
  }

  bool has_end(const Places& places) const {
    for (size_t i = 0; i < places.size(); ++i)
      if ((places[i] & ends_[i]) != 0) return true;
    return false;
  }

  bool begins_with(Cursor at, BytesView pattern) const {
    return at != host_.bindings.end() && at->source == source_ && at->key.starts_with(pattern);
  }

  /// Moves forward to the first binding that is not before the pattern. Says whether it begins with the pattern.
  bool seek(Cursor& at, const Bytes& pattern) const {
    if (begins_with(at, "") && at->key < pattern) at = host_.bindings.lower_bound({.source = source_, .key = pattern});
    return begins_with(at, pattern);
  }

  const VirtualHost& host_;
  Places starts_, ends_;
  std::vector<Word> words_;
  // Of the present run.
  Bytes source_;
  Matches matches_;
};

bool matches_headers(const FieldTable& wanted, const FieldTable* headers) {
  const BytesView mode = wanted.text("x-match");
  const bool needs_all = !mode.starts_with("any");
  for (const auto& [name, value] : wanted.entries) {
    if (name == "x-match" || (name.starts_with("x-") && !mode.ends_with("-with-x"))) continue;
    const Field* present = headers != nullptr ? headers->find(name) : nullptr;
    const bool is_equal = present != nullptr && (value.is_void() || value == *present);
    if (is_equal != needs_all) return is_equal;
  }
  return needs_all;
}

/// Messages that lack the header or the property all have one value.
Bytes hashed_value(const Exchange& exchange, std::span<const Bytes> keys, const FieldTable* headers,
                   BytesView message) {
  if (!exchange.hash_header.empty()) {
    const Field* header = headers != nullptr ? headers->find(exchange.hash_header) : nullptr;
    if (header == nullptr) return {};
    return header->integer() ? std::to_string(*header->integer()) : header->content;
  }
  if (exchange.hash_property.empty()) return keys.empty() ? Bytes() : keys.front();
  const Properties properties =
      Properties::decode(Message::decode(message).value_or(Message()).properties).value_or(Properties());
  if (exchange.hash_property == "timestamp") return std::to_string(properties.timestamp.value_or(0));
  return (exchange.hash_property == "message_id" ? properties.message_id : properties.correlation_id).value_or("");
}

/// Weighted rendezvous hashing: a binding that comes or goes takes or gives up its own share, and moves no other value.
Matches match_hash(const Matches& bindings, BytesView value) {
  const uint64_t seed = xxh3(value);
  const auto score = [seed](const Binding* binding) {
    const double uniform = (static_cast<double>(xxh3(binding->destination, seed) >> 12) + 0.5) * 0x1p-52;
    return binding->hash_weight() / -std::log(uniform);
  };
  return bindings.empty() ? Matches() : Matches{std::ranges::max(bindings, {}, score)};
}

Matches match(const VirtualHost& host, const Exchange& exchange, std::span<const Bytes> keys, const FieldTable* headers,
              BytesView message, std::optional<TopicSearch>& topics) {
  const Bytes& source = exchange.definition.name();
  Matches matches;
  switch (exchange.type) {
    case Exchange::Type::direct:
      for (const Bytes& key : keys) match_key(host, source, key, matches);
      break;
    case Exchange::Type::topic:
      if (!topics) topics.emplace(host, keys);
      matches = topics->run(source);
      break;
    case Exchange::Type::fanout:
      matches = host.bindings_from(source);
      break;
    case Exchange::Type::headers:
      matches = host.bindings_from(source);
      std::erase_if(matches, [&](const Binding* each) { return !matches_headers(each->decoded_arguments, headers); });
      break;
    case Exchange::Type::consistent_hash:
      matches = match_hash(host.bindings_from(source), hashed_value(exchange, keys, headers, message));
      break;
  }
  return matches;
}

}  // namespace

Targets route(const VirtualHost& host, BytesView exchange, std::span<const Bytes> keys, const FieldTable* headers,
              BytesView message, std::set<Bytes>* delayed) {
  std::vector<Bytes> distinct;
  if (keys.size() > 1) {
    const std::set<BytesView> sorted(keys.begin(), keys.end());
    for (const BytesView key : sorted) distinct.emplace_back(key);
    keys = distinct;
  }
  std::optional<TopicSearch> topics;
  Targets targets;
  struct Step {
    BytesView exchange;
    bool is_delayed = false;
  };
  std::vector<Step> waiting{{.exchange = exchange}};
  std::set<BytesView> passed;
  while (!waiting.empty()) {
    auto [name, is_delayed] = waiting.back();
    waiting.pop_back();
    const Exchange* next = host.exchange(name);
    if (next == nullptr || !passed.insert(name).second) continue;
    is_delayed = delayed != nullptr && (is_delayed || next->is_delayed);
    if (name.empty()) {
      for (const Bytes& key : keys) targets[key] = 0;
      if (is_delayed) delayed->insert(keys.begin(), keys.end());
      continue;
    }
    const Matches matches = match(host, *next, keys, headers, message, topics);
    if (const auto alternate = matches.empty() ? host.alternate_for(*next) : std::nullopt)
      waiting.emplace_back(*alternate, is_delayed);
    for (const Binding* binding : matches) {
      if (binding->to_exchange) {
        waiting.emplace_back(binding->destination, is_delayed);
        continue;
      }
      if (is_delayed) delayed->insert(binding->destination);
      // A binding to an earlier queue of the name stays for a moment.
      uint64_t& id = targets.try_emplace(binding->destination, binding->queue_id).first->second;
      if (id != 0) id = std::max(id, binding->queue_id);
    }
  }
  return targets;
}

Status check_header_arguments(const FieldTable& arguments) {
  constexpr BytesView modes[] = {"all", "any", "all-with-x", "any-with-x"};
  if (arguments.find("x-match") == nullptr || std::ranges::count(modes, arguments.text("x-match")) > 0) return {};
  return fail(ErrorCode::invalid_argument, "x-match must be all, any, all-with-x or any-with-x");
}

}  // namespace asterism::queues
