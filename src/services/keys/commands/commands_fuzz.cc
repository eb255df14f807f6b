// Any commands get one whole reply each, and leave nothing behind a FLUSHALL. Each byte chooses a command or an
// argument.
#include "services/keys/commands/table.h"
#include "services/keys/commands/test_databases.h"

namespace {

// clang-format off
constexpr asterism::BytesView words[] = {
    "a", "b", "c", "a", "b", "0", "1", "2", "3", "-1", "-2", "100", "1.5", "inf", "-inf", "(1", "[a", "(b", "-", "+",
    "*", "$", ">", "", "9223372036854775807", "-9223372036854775808", "18446744073709551615", "1-1", "0-0", "5-*",
    "#3", "i64", "u63", "u8", "nx", "xx", "gt", "ch", "incr", "get", "set", "incrby", "overflow", "sat", "fail", "ex",
    "px", "left", "right", "min", "max", "count", "limit", "rev", "byscore", "bylex", "withscores", "withvalues",
    "weights", "aggregate", "match", "rank", "maxlen", "minid", "~", "streams", "group", "create", "mkstream",
    "setid", "destroy", "delconsumer", "block", "force", "justid", "idle", "stream", "groups", "consumers", "full",
    "by", "store", "alpha", "bit", "and", "not", "idx", "before", "replace", "db", "usage", "entriesread",
    "entriesadded", "fields", "persist", "keepttl", "fnx", "$..*", "$.a[0]", ".a", "[1]", "{\"a\":null}", "\"s\""};
// clang-format on

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace asterism;
  using namespace asterism::keys;
  constexpr size_t commands_max = 40;
  TestDatabases run;
  ByteReader in({reinterpret_cast<const char*>(data), size});
  constexpr BytesView seeds[] = {"rpush a 1 2 3",
                                 "zadd a 1 a 2 b",
                                 "hset a a 1",
                                 "sadd a 1 b",
                                 "xgroup create a a 0 mkstream",
                                 "set a 1",
                                 "hsetex a px 1000 fields 2 a 1 b 2",
                                 "json.set a $ '{\"a\":[1,[true],\"s\"]}'"};
  run(seeds[size % std::size(seeds)]);
  for (size_t count = 0; !in.at_end() && count < commands_max; ++count) {
    const Command& command = *all_commands()[in.u8() % all_commands().size()];
    std::vector<BytesView> arguments{command.name};
    const size_t wanted = static_cast<size_t>(std::abs(command.arity)) + (command.arity < 0 ? in.u8() % 5 : 0);
    while (arguments.size() < wanted) {
      const bool is_key = std::cmp_equal(arguments.size(), command.keys.first);
      arguments.push_back(words[in.u8() % (is_key ? 3 : std::size(words))]);
    }
    Calls calls;
    calls.is_resp3 = count % 2 == 0;
    const Bytes request = resp::pack(arguments);
    calls.requests.push_back(request);
    const Outcome outcome = run.run(calls);
    ASSERT(outcome.answered + (outcome.block != nullptr) == 1);
    TestDatabases::text_of(outcome);
    (void)command.keys_in(arguments);
    run.now_ms += 400;
  }
  run("flushall");
  run("script flush");
  run.tidy();
  ASSERT(run.records() == 0);
  return 0;
}
