// Values cross between Lua, JSON and Erlang's external format, in which state is saved, unchanged or with an error.
#include "engine/runtime/sim/seeded_random.h"
#include "services/applications/erlang/big_integer.h"
#include "services/applications/erlang/external.h"
#include "services/applications/erlang/term_json.h"
#include "services/applications/lua/test_rig.h"
#include "services/applications/registry_format.h"

namespace asterism::applications::lua::values_test {

std::string random_text(Random& random) {
  constexpr std::string_view letters[] = {"a", "\"", "\\", "\n", "\x01", "\x7f", {"\0", 1}, "é", "€", "𝄞", "/", "1"};
  std::string text;
  for (uint64_t left = random.below(6); left > 0; --left) text += letters[random.below(std::size(letters))];
  return text;
}

Term random_number(Random& random) {
  const uint64_t choice = random.below(5);
  if (choice == 0) return Term::integer(static_cast<int64_t>(random.next()) >> random.below(64));
  if (choice == 1) return Term::real(static_cast<double>(random.between(-100'000, 100'000)) / 100);
  if (choice == 2) return Term::real(random.unit() * 100);
  if (choice == 3) {
    std::string digits = random.chance(0.5) ? "-1" : "9";
    for (int64_t left = random.between(19, random.chance(0.01) ? 999 : 40); left > 0; --left)
      digits += static_cast<char>('0' + random.below(10));
    return big_integer_from(digits);
  }
  const auto value = std::bit_cast<double>(random.next() >> (random.chance(0.1) ? random.below(64) : 0));
  return Term::real(std::isfinite(value) ? value : -0.0);
}

/// One that JSON can hold.
Term random_value(Random& random, int depth) {
  const uint64_t choice = random.below(depth > 0 ? 10 : 8);
  if (choice == 0) return random.chance(0.3) ? Term::nil() : Term::boolean(random.chance(0.5));
  if (choice < 3) return Term::binary(random_text(random));
  if (choice < 8) return random_number(random);
  std::vector<Term> items;
  std::vector<std::pair<Term, Term>> entries;
  for (uint64_t left = random.below(4); left > 0; --left) {
    items.push_back(random_value(random, depth - 1));
    entries.emplace_back(Term::binary(random_text(random)), items.back());
  }
  return choice == 8 ? Term::list(std::move(items)) : Term::map(std::move(entries));
}

/// The value after Lua has taken it, written and read it as JSON, and sent it.
Term through_lua(const Term& value, std::string_view change = "json.decode(json.encode(value))") {
  struct Inbox final : Process {
    bool run(Processes&) override { return false; }
  };
  Rig rig(fmt::format("local from, value = table.unpack(process.receive()) process.send(from, {})", change), 100s);
  Process& inbox = rig.node.spawn(std::make_unique<Inbox>(), rig.node.own());
  rig.node.send(inbox, rig.node.find("test")->pid(), Term::list({inbox.pid(), value}));
  rig.run();
  return inbox.mailbox().empty() ? Term::binary(rig.why) : inbox.mailbox().take().value;
}

Term through_saved_state(const Term& value) {
  const Bytes command = encode_command(command::Write{"app", 1, {{"key", encode_term(value)}}});
  const StateValue read{std::get<command::Write>(decode_command(command).value()).changes.at(0).value};
  return decode_term(*StateValue::from(decode_term(encode_term(read.to_term())).value()).encoded).value();
}

TEST(Values, AHundredThousandRandomOnesComeBackUnchanged) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    sim::SeededRandom random(seed);
    std::vector<Term> values(2000);
    for (Term& value : values) value = random_value(random, 3);
    const Term sent = decode_term(encode_term(Term::list(values)), message_limits).value();
    const Term back = through_saved_state(through_lua(sent));
    for (size_t i = 0; i < values.size(); ++i)
      ASSERT_TRUE(back[i] == values[i]) << "seed " << seed << ": " << to_string(values[i]) << " is "
                                        << to_string(back[i]);
  }
}

TEST(Values, JsonEncodeStopsAtTheLimitOfAString) {
  // The last string is no UTF-8, which only an encoder that goes on finds.
  expect_passes(R"(
    local long, list = ("\1"):rep(2000000), {}
    for i = 1, 29 do list[i] = long end
    list[30] = "\255"
    local ok, problem = pcall(json.encode, list)
    assert(not ok and problem:find("a string has more than 2 MiB"), problem)
    assert(json.encode("\1\31") == [["\u0001\u001f"]])
  )");
  expect_passes(R"(
    local longest = ("x"):rep((2 << 20) - 2)
    assert(#json.encode(longest) == 2 << 20 and not pcall(json.encode, {longest}))
  )");
}

TEST(Values, JsonIsNotConvertedBeyondTheLimitOfAMessage) {
  constexpr size_t item_weight = 2 * Term::own_weight + Term::content_weight;
  const size_t fitting = (message_limits.weight - Term::own_weight - Term::content_weight) / item_weight;
  std::string items = "[[0]";
  for (size_t i = 1; i < fitting; ++i) items += ",[0]";
  EXPECT_GT(term_from_json(items + "]").value().weight() + item_weight, message_limits.weight);
  // The last number is invalid, which only a conversion that goes on finds.
  EXPECT_EQ(term_from_json(items + ",[0],[0],1e999]").error().code, ErrorCode::too_large);
}

TEST(Values, ALongStringIsCopiedOnce) {
  const Term taken = through_lua(Term::binary(Bytes(100'000, 'x')), "{value, value}");
  EXPECT_EQ(taken[0].text().size(), 100'000u);
  EXPECT_TRUE(taken[0].text().data() == taken[1].text().data());
}

TEST(Values, EncodingStopsAtItsLimit) {
  Term terabyte = Term::binary(Bytes(1000, 'x'));
  for (int i = 0; i < 30; ++i) terabyte = Term::list({terabyte, terabyte});
  EXPECT_FALSE(encode_term_within(terabyte, 64 << 10));
  const Term small = Term::list({Term::integer(1), Term::binary("x")});
  const Bytes encoded = encode_term(small);
  EXPECT_EQ(encode_term_within(small, encoded.size()), encoded);
  EXPECT_FALSE(encode_term_within(small, encoded.size() - 1));
}

TEST(Values, NumbersOfJsonKeepTheirText) {
  for (const char* text : {"94.52706955539223", "19.99", "3.0", "-0.0", "1e+300", "5e-324", "9223372036854775807",
                           "9223372036854775808", "-9223372036854775809", "100000000000000000000000000000001"})
    EXPECT_EQ(term_to_exact_json(term_from_json(text).value()).value(), text);
  EXPECT_EQ(term_from_json("94.52706955539223")->real_number(), 94.52706955539223);
  // 2^70, as Erlang encodes it.
  EXPECT_EQ(to_hex(encode_term(term_from_json("1180591620717411303424").value())), "836e0900000000000000000040");
  for (const std::string& text : {std::string("1e999"), std::string("1e-999"), std::string(1001, '1')})
    EXPECT_FALSE(term_from_json(text)) << text;
}

TEST(Values, WhatCannotCrossIsAnError) {
  expect_passes(R"(
    local function refused(words, f, ...) assert(select(2, pcall(f, ...)):find(words), words) end
    refused("not UTF%-8", json.encode, "\xff")
    refused("not UTF%-8", json.encode, {["\xc3"] = 1})
    refused("two keys", json.encode, {[1] = "a", ["1"] = "b"})
    refused("key that is a table", json.encode, {[{}] = 1})
    refused("equal content", process.send, process.self(), {[{}] = 1, [{}] = 2})
    local pair = tuple(1, 2)
    pair.name = "x"
    refused("a tuple has", process.send, process.self(), pair)
    local server = process.spawn(process.serve, {fail = function() return nil, "why" end,
                                                 two = function() return 1, 2 end})
    refused("why$", process.call, server, "fail")
    assert(process.call(server, "two") == 1)
    refused("erlang.text", state.get, {104, 105})
    assert(erlang.text({104, {233, "!"}}) == "hé!")
    assert(tostring(json.decode("18446744073709551616")) == "18446744073709551616")
  )");
}

TEST(Values, AMapWithAWholeFloatAsAKeyIsKept) {
  const Term both = Term::map({{Term::integer(1), Term::atom("a")}, {Term::real(1), Term::atom("b")}});
  EXPECT_EQ(to_string(through_lua(both, "value")), "#{1 => a,1.0 => b}");
}

}  // namespace asterism::applications::lua::values_test
