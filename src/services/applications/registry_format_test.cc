// The pinned bytes are those of released versions. A test that fails here shows a change of format: do not update them.
#include "services/applications/registry_format.h"

#include <gtest/gtest.h>

#include "engine/runtime/sim/seeded_random.h"
#include "services/applications/erlang/external.h"
#include "services/applications/registry.h"

namespace asterism::applications::registry_format_test {

constexpr NodeId two{2}, three{3};

Bytes unhex(std::string_view hex) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(hex, bytes));
  return bytes;
}
Term term_of(std::string_view hex) { return decode_term(unhex(hex)).value(); }
std::string hex_of(const Term& term) { return to_hex(encode_term(term)); }
Term number(int64_t value) { return Term::integer(value); }
Term text(Bytes value) { return Term::binary(std::move(value)); }
/// A command or a query with any fields.
Bytes request(std::vector<Term> fields) { return "\1" + encode_term(Term::tuple(std::move(fields))); }

StoredRelease some_release() {
  return {Term::map({{text("port"), number(8080)}, {text("move_back"), Term::boolean(true)}})};
}

template <class T>
std::optional<ErrorCode> error_of(const Result<T>& result) {
  if (result) return std::nullopt;
  return result.error().code;
}

struct PinnedCommand {
  Command command;
  std::string_view hex;
};

std::vector<PinnedCommand> pinned_commands() {
  return {
      {command::Deploy{.name = "app", .user = "ann", .release = some_release(), .node = two},
       "0183680661006d00000003617070610261006d00000003616e6e74000000026d000000096d6f76655f6261636b770474"
       "7275656d00000004706f72746200001f90"},
      {command::RollBack{.name = "app", .user = "ann"}, "0183680661016d00000003617070610061006d00000003616e6e6a"},
      {command::Start{.name = "app", .user = "ann"}, "0183680661026d00000003617070610061006d00000003616e6e6a"},
      {command::Stop{.name = "app", .user = "ann"}, "0183680661036d00000003617070610061006d00000003616e6e6a"},
      {command::Remove{.name = "app", .user = "ann"}, "0183680661046d00000003617070610061006d00000003616e6e6a"},
      {command::Move{.name = "app", .user = "ann", .target = three},
       "0183680661056d00000003617070610361006d00000003616e6e6a"},
      {command::Move{.name = "app", .target = two, .keeps_home = true},
       "0183680661056d00000003617070610261016d000000006a"},
      {command::Assign{.name = "app", .node = two, .epoch = 300, .renewals = 7},
       "0183680661066d000000036170706102620000012c6d000000006107"},
      {command::Renew{.node = two}, "0183680661076d00000000610261006d000000006a"},
      {command::Claim{.name = "app", .node = two}, "0183680661086d00000003617070610261006d000000006a"},
      {command::Ready{.name = "app", .epoch = 300, .version = 5},
       "0183680661096d000000036170706100620000012c6d000000006105"},
      {command::Release{.name = "app", .epoch = 300, .failure = "oops", .failed_version = 5},
       "01836806610a6d000000036170706100620000012c6d000000046f6f70736105"},
      {command::Release{.name = "app", .epoch = uint64_t{1} << 40, .failed_version = 0},
       "01836806610a6d0000000361707061006e06000000000000016d000000006100"},
      {command::Write{.name = "app", .epoch = 300, .changes = {{"k", "v"}, {"l", std::nullopt}}},
       "01836806610b6d000000036170706100620000012c6d000000006c0000000268026d000000016b6d000000017668026d"
       "000000016c77036e696c6a"},
  };
}

struct PinnedQuery {
  Query query;
  std::string_view hex;
};

std::vector<PinnedQuery> pinned_queries() {
  return {
      {query::List{}, "0183680661406d00000000610061006d000000006a"},
      {query::Find{.name = "app"}, "0183680661416d00000003617070610061006d000000006a"},
      {query::Code{.name = "app", .version = 5}, "0183680661426d00000003617070610061056d000000006a"},
      {query::Read{.name = "app", .epoch = 300, .key = "k"},
       "0183680661436d000000036170706100620000012c6d000000016b6a"},
      {query::Keys{.name = "app", .epoch = 300, .prefix = "k", .after = text("k1")},
       "0183680661446d000000036170706100620000012c6d000000016b6d000000026b31"},
      {query::Keys{.name = "app", .epoch = 300, .prefix = "k", .after = Term::nil()},
       "0183680661446d000000036170706100620000012c6d000000016b77036e696c"},
  };
}

// The fields of each pinned value differ, so a decoder is right if the encoder gets the same bytes from its result.

TEST(RegistryFormat, CommandsAndQueriesHaveTheReleasedBytes) {
  for (const auto& [command, hex] : pinned_commands()) {
    EXPECT_EQ(to_hex(encode_command(command)), hex);
    EXPECT_EQ(to_hex(encode_command(decode_command(unhex(hex)).value())), hex);
  }
  for (const auto& [query, hex] : pinned_queries()) {
    EXPECT_EQ(to_hex(encode_query(query)), hex);
    EXPECT_EQ(to_hex(encode_query(decode_query(unhex(hex)).value())), hex);
  }
}

TEST(RegistryFormat, ARecordHasTheReleasedBytes) {
  constexpr std::string_view hex =
      "0183680e6d000000036170706d00000003616e6e61026d000000046f6f70736c00000002610461056a61066107610861"
      "09620000012c610b610c610d6200001f90";
  const Record record{.name = "app",
                      .user = "ann",
                      .wish = Record::Wish::failed,
                      .error = "oops",
                      .versions = {4, 5},
                      .newest = 6,
                      .holder = {7},
                      .target = {8},
                      .home = {9},
                      .epoch = 300,
                      .ready = 11,
                      .state_bytes = 12,
                      .state_keys = 13,
                      .port = 8080};
  EXPECT_EQ(to_hex(record.encode()), hex);
  EXPECT_EQ(to_hex(Record::decode(unhex(hex)).value().encode()), hex);
}

TEST(RegistryFormat, AnInspectionHasTheReleasedBytes) {
  constexpr std::string_view hex = "8368026c000000016d000000046c696e656a77036e696c";
  EXPECT_EQ(hex_of(Inspection{.lines = {text("line")}}.to_term()), hex);
  EXPECT_EQ(hex_of(Inspection::from(term_of(hex)).to_term()), hex);
}

/// The application "app" is assigned to node two in epoch 11.
class AssignedApplication : public testing::Test {
 protected:
  AssignedApplication() {
    EXPECT_TRUE(registry_.apply(10, command::Deploy{"app", "ann", some_release(), two}));
    assigned_ = registry_.apply(11, command::Assign{"app", two, 10, 0}).value();
  }
  Result<Term> apply(BytesView bytes) {
    TRY(const Command command, decode_command(bytes));
    return registry_.apply(12, command);
  }
  Result<Term> answer(BytesView bytes) const {
    TRY(const Query query, decode_query(bytes));
    return registry_.answer(query);
  }
  Term answer_to(const Query& query) const { return registry_.answer(query).value(); }

  InMemoryMap map_;
  Registry registry_{map_};
  Term assigned_;
};

TEST_F(AssignedApplication, OutcomesAndTheMapHaveTheReleasedBytes) {
  constexpr std::string_view assigned =
      "83680e6d000000036170706d00000003616e6e61006d000000006c0000000161016a6101610261006102610b61006100"
      "61006200001f90";
  constexpr std::string_view renewed = "836802610e6c0000000168046d00000003617070610b61017704747275656a";
  constexpr std::string_view listed =
      "836c00000001680e6d000000036170706d00000003616e6e61016d000000006c0000000161016a610161026100610261"
      "0b6100610461026200001f906a";
  constexpr std::string_view found =
      "83680e6d000000036170706d00000003616e6e61016d000000006c0000000161016a6101610261006102610b61006104"
      "61026200001f90";
  constexpr std::string_view code = "8374000000026d000000096d6f76655f6261636b7704747275656d00000004706f72746200001f90";
  constexpr std::string_view value = "836d0000000176";
  constexpr std::string_view no_value = "8377036e696c";
  constexpr std::string_view keys = "836c000000026d000000016b6d000000016c6a";
  const std::map<std::string, std::string> stored{
      {"61617070",
       "0183680e6d000000036170706d00000003616e6e61016d000000006c0000000161016a6101610261006102610b610061"
       "0461026200001f90"},
      {"6e32", "01836102"},
      {"726170700031", "018374000000026d000000096d6f76655f6261636b7704747275656d00000004706f72746200001f90"},
      {"73617070006b", "76"},
      {"73617070006c", "77"}};

  EXPECT_EQ(hex_of(assigned_), assigned);
  EXPECT_EQ(hex_of(registry_.apply(12, command::Write{"app", 11, {{"k", "v"}, {"l", "w"}}}).value()), "836a");
  EXPECT_TRUE(registry_.apply(13, command::Stop{"app"}));
  EXPECT_EQ(hex_of(registry_.apply(14, command::Renew{two}).value()), renewed);
  EXPECT_EQ(hex_of(answer_to(query::List{})), listed);
  EXPECT_EQ(hex_of(answer_to(query::Find{"app"})), found);
  EXPECT_EQ(hex_of(answer_to(query::Code{"app", 1})), code);
  EXPECT_EQ(hex_of(answer_to(query::Read{"app", 11, "k"})), value);
  EXPECT_EQ(hex_of(answer_to(query::Read{"app", 11, "x"})), no_value);
  EXPECT_EQ(hex_of(answer_to(query::Keys{"app", 11})), keys);
  std::map<std::string, std::string> contents;
  EXPECT_TRUE(map_.scan(
      "", "\xff", [&](BytesView key, BytesView bytes) { return contents.emplace(to_hex(key), to_hex(bytes)).second; }));
  EXPECT_EQ(contents, stored);

  EXPECT_EQ(hex_of(Record::from(term_of(assigned)).to_term()), assigned);
  EXPECT_EQ(hex_of(Renewal::from(term_of(renewed)).to_term()), renewed);
  EXPECT_EQ(hex_of(RecordList::from(term_of(listed)).to_term()), listed);
  EXPECT_EQ(StateValue::from(term_of(value)).encoded, "v");
  EXPECT_EQ(StateValue::from(term_of(no_value)).encoded, std::nullopt);
  EXPECT_EQ(StateKeys::from(term_of(keys)).keys, (std::vector<Bytes>{"k", "l"}));
  EXPECT_EQ(RenewalCount::decode(unhex(stored.at("6e32"))).value().count, 2U);
  const StoredRelease release = StoredRelease::decode(unhex(stored.at("726170700031"))).value();
  EXPECT_EQ(release.port(), 8080);
  EXPECT_TRUE(release.moves_back());
}

TEST(RegistryFormat, RandomValuesSurviveARoundTrip) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    sim::SeededRandom random(seed);
    // Of every length, since integers have three encodings.
    const auto amount = [&] {
      const uint64_t bits = random.next();
      return bits >> random.below(64);
    };
    const auto node = [&] { return NodeId{static_cast<uint32_t>(amount())}; };
    const auto bytes = [&] {
      Bytes made(random.below(20), '\0');
      for (char& each : made) each = static_cast<char>(random.next());
      return made;
    };
    const Command commands[] = {command::Deploy{bytes(), bytes(), {text(bytes())}, node()},
                                command::RollBack{bytes(), bytes()},
                                command::Start{bytes(), bytes()},
                                command::Stop{bytes(), bytes()},
                                command::Remove{bytes(), bytes()},
                                command::Move{bytes(), bytes(), node(), random.chance(0.5)},
                                command::Assign{bytes(), node(), amount(), amount()},
                                command::Renew{node()},
                                command::Claim{bytes(), node()},
                                command::Ready{bytes(), amount(), amount()},
                                command::Release{bytes(), amount(), bytes(), amount()},
                                command::Write{bytes(), amount(), {{bytes(), bytes()}, {bytes(), std::nullopt}}}};
    for (const Command& command : commands) {
      const Bytes encoded = encode_command(command);
      ASSERT_EQ(encode_command(decode_command(encoded).value()), encoded);
    }
    const Query queries[] = {query::Find{bytes()}, query::Code{bytes(), amount()},
                             query::Read{bytes(), amount(), bytes()},
                             query::Keys{bytes(), amount(), bytes(), text(bytes())}};
    for (const Query& query : queries) {
      const Bytes encoded = encode_query(query);
      ASSERT_EQ(encode_query(decode_query(encoded).value()), encoded);
    }
    const Record record{bytes(),
                        bytes(),
                        Record::Wish::stop,
                        bytes(),
                        {amount(), amount()},
                        amount(),
                        node(),
                        node(),
                        node(),
                        amount(),
                        amount(),
                        amount(),
                        amount(),
                        static_cast<int64_t>(amount())};
    ASSERT_EQ(Record::decode(record.encode()).value().encode(), record.encode());
    const Term renewal = Renewal{amount(), {{bytes(), amount(), amount(), random.chance(0.5)}}}.to_term();
    ASSERT_TRUE(Renewal::from(term_of(hex_of(renewal))).to_term() == renewal);
    const uint64_t count = amount();
    ASSERT_EQ(RenewalCount::decode(RenewalCount{count}.encode()).value().count, count);
  }
}

TEST(RegistryFormat, TruncatedBytesAndLaterFormatsAreErrors) {
  std::vector<Bytes> all{Record{.name = "app"}.encode(), some_release().encode(), RenewalCount{300}.encode()};
  for (const PinnedCommand& each : pinned_commands()) all.push_back(unhex(each.hex));
  for (const PinnedQuery& each : pinned_queries()) all.push_back(unhex(each.hex));
  const auto expect_error = [](BytesView bytes, ErrorCode code) {
    SCOPED_TRACE(to_hex(bytes));
    EXPECT_EQ(error_of(decode_command(bytes)), code);
    EXPECT_EQ(error_of(decode_query(bytes)), code);
    EXPECT_EQ(error_of(Record::decode(bytes)), code);
    EXPECT_EQ(error_of(StoredRelease::decode(bytes)), code);
    EXPECT_EQ(error_of(RenewalCount::decode(bytes)), code);
  };
  expect_error("", ErrorCode::unsupported);
  for (const Bytes& whole : all) {
    for (size_t size = 1; size < whole.size(); ++size) expect_error(whole.substr(0, size), ErrorCode::corrupt);
    expect_error(whole + "j", ErrorCode::corrupt);
    expect_error("\2" + whole.substr(1), ErrorCode::unsupported);
  }
}

TEST(RegistryFormat, MissingFieldsHaveTheirDefaultsAndFurtherFieldsAreIgnored) {
  const auto canonical = [](std::vector<Term> fields) {
    return encode_command(decode_command(request(fields)).value());
  };
  EXPECT_EQ(canonical({}), encode_command(command::Deploy{}));
  EXPECT_EQ(canonical({number(5), text("app"), number(2)}),
            encode_command(command::Move{.name = "app", .target = two}));
  EXPECT_EQ(canonical({number(9), text("app")}), encode_command(command::Ready{.name = "app"}));
  EXPECT_EQ(canonical({number(8), text("app"), number(2), {}, {}, {}, number(1)}),
            encode_command(command::Claim{"app", two}));
  EXPECT_EQ(Record::decode(request({text("app")})).value().encode(), Record{.name = "app"}.encode());
  EXPECT_TRUE(Renewal::from(Term::nil()).leases.empty());
}

TEST_F(AssignedApplication, AnUnknownKindFailsAfterTheChecksOfKnownKinds) {
  for (const int kind : {14, 64}) {
    EXPECT_EQ(error_of(apply(request({number(kind), text("other")}))), ErrorCode::not_found);
    EXPECT_EQ(error_of(apply(request({number(kind), text("app")}))), ErrorCode::unsupported);
  }
  for (const int kind : {0, 70}) {
    EXPECT_EQ(error_of(answer(request({number(kind), text("other")}))), ErrorCode::not_found);
    EXPECT_EQ(error_of(answer(request({number(kind), text("app")}))), ErrorCode::wrong_epoch);
    EXPECT_EQ(error_of(answer(request({number(kind), text("app"), {}, number(11)}))), ErrorCode::unsupported);
  }
}

TEST_F(AssignedApplication, ACountOrAVersionThatIsNoIntegerMatchesNone) {
  // Term::number() of this pid is 1, which is both the count of renewals and the version.
  const Term pid = Term::pid("node", 1, 1);
  EXPECT_EQ(error_of(apply(request({number(6), text("app"), number(3), number(11), {}, pid}))), ErrorCode::wrong_epoch);
  const Term released = apply(request({number(10), text("app"), {}, number(11), text("oops"), pid})).value();
  EXPECT_EQ(Record::from(released).wish, Record::Wish::run);
}

TEST_F(AssignedApplication, AWrittenValueThatIsNoBinaryDeletesItsKey) {
  EXPECT_TRUE(apply(encode_command(command::Write{"app", 11, {{"k", "v"}, {"", "v"}}})));
  const Term changes = Term::list({Term::tuple({text("k"), number(1)}), number(1)});
  EXPECT_TRUE(apply(request({number(11), text("app"), {}, number(11), {}, changes})));
  EXPECT_EQ(Record::from(answer_to(query::Find{"app"})).state_keys, 0U);
}

TEST_F(AssignedApplication, ARejectedCommandWithADamagedByteChangesNothing) {
  const auto contents = [&] {
    Bytes all;
    EXPECT_TRUE(map_.scan("", "\xff", [&](BytesView key, BytesView value) {
      all += Bytes(key) + Bytes(value);
      return true;
    }));
    return all;
  };
  sim::SeededRandom random(1);
  for (const PinnedCommand& each : pinned_commands())
    for (size_t at = 0; at < each.hex.size() / 2; ++at) {
      Bytes damaged = unhex(each.hex);
      damaged[at] = static_cast<char>(random.next());
      const Bytes before = contents();
      if (!apply(damaged)) ASSERT_EQ(contents(), before) << to_hex(damaged);
    }
}

}  // namespace asterism::applications::registry_format_test
