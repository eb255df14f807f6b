// One group's keys in memory, for tests and fuzzers.
#pragma once

#include <fmt/ranges.h>

#include <deque>

#include "engine/base/assert.h"
#include "services/keys/commands/calls.h"
#include "services/keys/commands/committer.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

namespace asterism::keys {

struct TestDatabases {
  /// Commands as people type them.
  Calls calls_of(std::initializer_list<BytesView> lines) {
    Calls calls;
    for (const BytesView line : lines) {
      const std::vector<Bytes> words = resp::split_line(line).value();
      calls.requests.push_back(requests.emplace_back(resp::pack(std::vector<BytesView>(words.begin(), words.end()))));
    }
    return calls;
  }

  /// "OK", "3", "nil", "[a b]", "-ERR …"
  static std::string text_of(const resp::Value& value) {
    using enum resp::Value::Type;
    if (value.type == null) return "nil";
    if (value.type == error) return '-' + value.text;
    if (value.type != array && value.type != map && value.type != set) return value.text;
    std::vector<std::string> elements;
    for (const resp::Value& element : value.elements) elements.push_back(text_of(element));
    return fmt::format("[{}]", fmt::join(elements, " "));
  }

  static std::string text_of(const Outcome& outcome) {
    std::vector<std::string> replies;
    for (BytesView rest = outcome.replies; !rest.empty();)
      replies.push_back(text_of(resp::take_value(rest).value().value()));
    ASSERT(replies.size() == outcome.answered);
    return fmt::format("{}", fmt::join(replies, ", "));
  }

  Status commit(Keyspace& keys) {
    ASSERT(keys.head.version != head.version || !keys.draft.has_changes());
    TRY_STATUS(Committer(map, head, [](BytesView) {}).commit_within_limit(keys));
    head = Head::decode(head.encode()).value();
    return {};
  }

  Outcome run(const Calls& calls, Stage::Mode mode = Stage::Mode::write) {
    Outcome outcome;
    run_calls({map, head, now_ms, group, mode, room, [this](Keyspace& keys) { return commit(keys); }}, calls, outcome);
    return outcome;
  }
  std::string operator()(BytesView line) { return text_of(run(calls_of({line}))); }

  /// Until nothing more is due.
  void tidy(bool sweeps = true) {
    while (Keyspace::next_tidying_ms(head).value_or(UINT64_MAX) <= now_ms) {
      Keyspace keys(map, head, now_ms);
      ASSERT(keys.tidy(sweeps) && commit(keys));
    }
  }

  /// Without the marks of deletions, whose number is bounded.
  size_t records() const {
    size_t count = 0;
    ASSERT(map.scan("e", "\xff", [&](BytesView, BytesView) { return ++count > 0; }));
    return count;
  }

  std::deque<Bytes> requests;  // of all calls
  InMemoryMap map;
  Head head;
  uint64_t now_ms = 1'000'000;
  uint32_t group = standalone_group;
  Stage::Room room = Stage::Room::small;
};

}  // namespace asterism::keys
