#include "services/queues/routing/route.h"

#include <algorithm>
#include <numeric>
#include <ranges>

namespace asterism::queues {

namespace {

using Matches = std::vector<const Binding*>;

void match_key(const VirtualHost& host, const Bytes& source, const Bytes& key, Matches& matches) {
  for (auto at = host.bindings.lower_bound({.source = source, .key = key}); at != host.bindings.end(); ++at) {
    if (at->source != source || at->key != key) return;
    matches.push_back(&*at);
  }
}

/// The sorted keys of the bindings serve as a trie, so that only those are looked at whose first words fit.
class TopicSearch {
 public:
  TopicSearch(const VirtualHost& host, const Bytes& source, BytesView key, Matches& matches)
      : host_(host), source_(source), matches_(matches) {
    for (const auto word : std::views::split(key, '.')) words_.emplace_back(word);
  }

  void run() {
    constexpr size_t start = 0;
    if (words_.empty()) match_key(host_, source_, "", matches_);
    visit_below("", {&start, 1});
  }

 private:
  /// The numbers of first words of the routing key for which a pattern can stand, rising. With several # there are
  /// many.
  using Lengths = std::span<const size_t>;

  /// `pattern`: the first words of a binding's key. Each is visited once.
  void visit(const Bytes& pattern, Lengths lengths) {
    if (lengths.empty() || !begins_any(pattern)) return;
    if (lengths.back() == words_.size()) match_key(host_, source_, pattern, matches_);
    if (const Bytes stem = pattern + '.'; begins_any(stem)) visit_below(stem, lengths);
  }

  void visit_below(const Bytes& stem, Lengths lengths) {
    std::vector<size_t> longer(words_.size() + 1 - lengths.front());
    std::iota(longer.begin(), longer.end(), lengths.front());
    visit(stem + '#', longer);

    longer.clear();
    for (const size_t length : lengths)
      if (length < words_.size()) longer.push_back(length + 1);
    visit(stem + '*', longer);

    const auto last_word = [this](size_t length) { return words_[length - 1]; };
    std::ranges::sort(longer, {}, [&](size_t length) { return std::pair(last_word(length), length); });
    for (Lengths rest = longer; !rest.empty();) {
      const BytesView word = last_word(rest.front());
      const Lengths same = std::ranges::equal_range(rest, word, {}, last_word);
      if (word != "*" && word != "#") visit(Bytes(stem).append(word), same);
      rest = rest.subspan(same.size());
    }
  }

  bool begins_any(const Bytes& pattern) const {
    const auto first = host_.bindings.lower_bound({.source = source_, .key = pattern});
    return first != host_.bindings.end() && first->source == source_ && first->key.starts_with(pattern);
  }

  const VirtualHost& host_;
  const Bytes& source_;
  Matches& matches_;
  std::vector<BytesView> words_;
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

Matches match(const VirtualHost& host, const Exchange& exchange, std::span<const Bytes> keys,
              const FieldTable* headers) {
  const Bytes& source = exchange.definition.name();
  Matches matches;
  switch (exchange.type) {
    case Exchange::Type::direct:
      for (const Bytes& key : keys) match_key(host, source, key, matches);
      break;
    case Exchange::Type::topic:
      for (const Bytes& key : keys) TopicSearch(host, source, key, matches).run();
      break;
    case Exchange::Type::fanout:
      matches = host.bindings_from(source);
      break;
    case Exchange::Type::headers:
      matches = host.bindings_from(source);
      std::erase_if(matches, [&](const Binding* each) { return !matches_headers(each->decoded_arguments, headers); });
      break;
  }
  return matches;
}

}  // namespace

Targets route(const VirtualHost& host, BytesView exchange, std::span<const Bytes> keys, const FieldTable* headers) {
  Targets targets;
  std::vector<BytesView> waiting{exchange};
  std::set<BytesView> passed;
  while (!waiting.empty()) {
    const BytesView name = waiting.back();
    waiting.pop_back();
    const Exchange* next = host.exchange(name);
    if (next == nullptr || !passed.insert(name).second) continue;
    if (name.empty()) {
      for (const Bytes& key : keys) targets[key] = 0;
      continue;
    }
    const Matches matches = match(host, *next, keys, headers);
    if (matches.empty() && next->alternate) waiting.emplace_back(*next->alternate);
    for (const Binding* binding : matches) {
      if (binding->to_exchange) {
        waiting.emplace_back(binding->destination);
        continue;
      }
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
