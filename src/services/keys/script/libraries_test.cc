// The expected texts are those of Redis 7.0.15, except in the last test.
#include <gtest/gtest.h>

#include "services/keys/script/test_rig.h"

namespace asterism::keys::script {
namespace {

void expect_shown(BytesView expression, BytesView text) { EXPECT_EQ(ScriptRig().show(expression), text) << expression; }

TEST(ScriptLibrary, MatchesPatterns) {
  expect_shown("('hello world'):find('o w')", "5 7");
  expect_shown("('a.b'):find('.', 1, true)", "2 2");
  expect_shown("('abc'):find('b', -1)", "nil");
  expect_shown("('abc'):find('', 10)", "4 3");
  expect_shown("('key=value'):find('(%w+)=()')", "1 4 key 5");
  expect_shown("('  trim me  '):match('^%s*(.-)%s*$')", "trim me");
  expect_shown("('f(a(b)c)d'):match('%b()')", "(a(b)c)");
  expect_shown("('THE (quick) fox'):gsub('%f[%a]%a+', '<%0>')", "<THE> (<quick>) <fox> 3");
  expect_shown("('abab'):match('(ab)%1')", "ab");
  expect_shown("('a]-b'):gsub('[]-]', '%%')", "a%%b 2");
  expect_shown("('x1Y_'):gsub('[^%l0-9]', '')", "x1 2");
  expect_shown("('abc'):gsub('', '-')", "-a-b-c- 4");
  expect_shown("('aaa'):gsub('^a', 'b')", "baa 1");
  expect_shown("('abc'):gsub('%w', {a = 1, b = false}, 2)", "1bc 2");
  expect_shown("('a b'):gsub('(%w)', function(s) return s:upper() end)", "A B 2");
  expect_shown("('a=1, b=2'):gmatch('(%w)=(%d)')()", "a 1");
  expect_shown("('a'):find('[a')", "malformed pattern (missing ']')");
  expect_shown("('a'):find('%')", "malformed pattern (ends with '%')");
  expect_shown("('a'):find('(a')", "unfinished capture");
  expect_shown("('a'):gsub('a', '%2')", "invalid capture index");
  expect_shown("('a'):gsub('a', {a = {}})", "invalid replacement value (a table)");
}

TEST(ScriptLibrary, HasTheFunctionsOfLua) {
  expect_shown("('ab'):rep(3), ('ab'):rep(-1), (''):rep(1e5)", "ababab  ");
  expect_shown("unpack({1, 2, 3}, 2)", "2 3");
  expect_shown("unpack({}, 1, 1e5)", "too many results to unpack");
  expect_shown("loadstring('return 1 + 1')()", "2");
  expect_shown("loadstring('return +')", R"(nil [string "return +"]:1: unexpected symbol near '+')");
  expect_shown("load(coroutine.wrap(function() coroutine.yield('return ') coroutine.yield('7') end))()", "7");
  expect_shown("tostring(setmetatable({}, {__tostring = function() return 'mine' end})), tostring(cjson.null)",
               "mine userdata: (nil)");
  expect_shown("2^53, 2^0.5, math.log(10), math.sin(1), math.fmod(7, 3), math.log10(1000)",
               "9.007199254741e+15 1.4142135623731 2.302585092994 0.8414709848079 1 3");
  expect_shown("math.randomseed(10) or math.random(), math.random(100), math.random(-5, 5)", "0.87885112309775 80 0");
  expect_shown(R"('a' < 'b', 'a\0b' < 'a\0c', 'a' < 'B', tonumber('ff', 16), '0x10' + 1)", "true true false 255 17");
  expect_shown("pcall(error, {err = 'text'})", "false text");
  expect_shown("redis.sha1hex(''), redis.REDIS_VERSION, redis.REDIS_VERSION_NUM, redis.replicate_commands()",
               "da39a3ee5e6b4b0d3255bfef95601890afd80709 7.0.15 458767 true");
}

TEST(ScriptLibrary, EncodesAndDecodesJson) {
  expect_shown(R"(cjson.encode({1, 'a/\n\1', true, cjson.null, {}, {k = 0.1}}))",
               R"([1,"a\/\n\u0001",true,null,{},{"k":0.1}])");
  expect_shown("cjson.encode({one = 1, two = 2, three = 3, [4] = 4})", R"({"one":1,"three":3,"4":4,"two":2})");
  expect_shown("cjson.encode({[1] = 1, [4] = 2^53})", "[1,null,null,9.007199254741e+15]");
  expect_shown("cjson.encode({[100] = 1})", "Cannot serialise table: excessively sparse array");
  expect_shown("cjson.encode_sparse_array(true), cjson.encode({[100] = 1}), cjson.encode_sparse_array(false)",
               R"(true {"100":1} false 2 10)");
  expect_shown("cjson.encode({[true] = 1})", "Cannot serialise boolean: table key must be a number or string");
  expect_shown("cjson.encode(pcall)", "Cannot serialise function: type not supported");
  expect_shown("cjson.encode(1/0)", "Cannot serialise number: must not be NaN or Inf");
  expect_shown("cjson.encode_number_precision(15)",
               "bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14)");
  expect_shown(R"(unpack(cjson.decode(' [0.0, -5e3, 0x10, "a\\tb", false, null] ')))",
               "0 -5000 16 a	b false userdata: (nil)");
  expect_shown(R"(cjson.decode('{"a": {"b": [7]}}').a.b[1])", "7");
  expect_shown(R"(cjson.decode('"\\u0041\\u00e9\\u20ac\\ud83d\\ude00"'):byte(1, -1))",
               "65 195 169 226 130 172 240 159 152 128");
  expect_shown(R"(cjson.decode('"\\ud83d"'))", "Expected value but found invalid unicode escape code at character 2");
  expect_shown(R"(cjson.decode('"\\x"'))", "Expected value but found invalid escape code at character 2");
  expect_shown(R"(cjson.decode('"a'))", "Expected value but found unexpected end of string at character 3");
  expect_shown("cjson.decode('[1,]')", "Expected value but found T_ARR_END at character 4");
  expect_shown(R"(cjson.decode('{"a" 1}'))", "Expected colon but found T_NUMBER at character 6");
  expect_shown("cjson.decode('1 2')", "Expected the end but found T_NUMBER at character 3");
  expect_shown("cjson.decode('')", "Expected value but found T_END at character 1");
}

TEST(ScriptLibrary, PacksAndUnpacksMessagePack) {
  expect_shown("cmsgpack.pack(1, -1, 128, -33, 256, -129, 65536):byte(1, -1)",
               "1 255 204 128 208 223 205 1 0 209 255 127 206 0 1 0 0");
  expect_shown("cmsgpack.pack(0.5, 0.1):byte(1, -1)", "202 63 0 0 0 203 63 185 153 153 153 153 153 154");
  expect_shown("cmsgpack.pack({true, 'a'}, {k = false}, {}, nil, pcall):byte(1, -1)",
               "146 195 161 97 129 161 107 194 144 192 192");
  expect_shown("cmsgpack.unpack(cmsgpack.pack(2^40, -2^40, -2^63, 2^63, 1/0, 0.1, -32768, 'text'))",
               "1099511627776 -1099511627776 -9.2233720368548e+18 9.2233720368548e+18 inf 0.1 -32768 text");
  expect_shown("#cmsgpack.unpack(cmsgpack.pack(('x'):rep(70000))), #cmsgpack.pack(('x'):rep(32))", "70000 34");
  expect_shown("cmsgpack.unpack(cmsgpack.pack({a = {1, 2, {b = 3}}})).a[3].b", "3");
  expect_shown(R"(cmsgpack.unpack_one('\1\2\3', 1))", "2 2");
  expect_shown(R"(cmsgpack.unpack_limit('\1\2\3', 5, 1))", "-1 2 3");
  expect_shown(R"(cmsgpack.unpack_one('\1', 2))", "Start offset 2 greater than input length 1.");
  expect_shown(R"(cmsgpack.unpack('\221\255\255\255\255'))", "Missing bytes in input.");
  expect_shown(R"(cmsgpack.unpack('\219\255\255\255\255'))", "Missing bytes in input.");
  expect_shown(R"(cmsgpack.unpack('\193'))", "Bad data format in input.");
  expect_shown(R"(cmsgpack.unpack('\129\192\1'))", "table index is nil");
  expect_shown(R"(cmsgpack.unpack('\207\255\255\255\255\255\255\255\255'))", "-1");
}

TEST(ScriptLibrary, ComputesWithBits) {
  expect_shown("bit.tobit(2^32 + 5), bit.tobit(2^31), bit.bnot(0), bit.bswap(0x01020304)", "5 -2147483648 -1 67305985");
  expect_shown("bit.band(7, 14, 12), bit.bor(1, 2, 4), bit.bxor(5, 3)", "4 7 6");
  expect_shown("bit.lshift(1, 33), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.rol(2^31, 1), bit.ror(1, 1)",
               "2 15 -4 1 -2147483648");
  expect_shown("bit.tohex(255), bit.tohex(255, -4), bit.tohex(-1, 99)", "000000ff 00FF ffffffff");
}

TEST(ScriptLibrary, PacksAndUnpacksStructs) {
  expect_shown("struct.pack('>Hb<i3', 258, -1, -2):byte(1, -1)", "1 2 255 254 255 255");
  expect_shown("struct.pack('!4bisc2x', 1, 2, 'a', 'bcd'):byte(1, -1)", "1 0 0 0 2 0 0 0 97 0 98 99 0");
  expect_shown("struct.unpack('>dfl', struct.pack('>dfl', 0.1, 0.5, -2^40))", "0.1 0.5 -1099511627776 21");
  expect_shown(R"(struct.unpack('Bc0s', '\2abcd\0'))", "ab cd 7");
  expect_shown(R"(struct.unpack('h', 'x\255\255', 2))", "-1 4");
  expect_shown("struct.size('!bdi2'), struct.size('c10T')", "18 18");
  expect_shown("struct.unpack('i', 'abc')", "bad argument #2 to 'unpack' (data string too short)");
  expect_shown(R"(struct.unpack('bc0', '\255a'))", "bad argument #2 to 'unpack' (data string too short)");
  expect_shown("struct.unpack('s', 'abc')", "unfinished string in data");
  expect_shown("struct.unpack('b', 'a', 0)", "bad argument #3 to 'unpack' (offset must be 1 or greater)");
  expect_shown("struct.pack('i33', 1)", "integral size 33 is larger than limit of 32");
  expect_shown("struct.size('c99999999999')", "integral size overflow");
  expect_shown("struct.size('!3')", "alignment 3 is not a power of 2");
  expect_shown("struct.pack('z')", "bad argument #1 to 'pack' (invalid format option 'z')");
}

TEST(ScriptLibrary, KnowsTheClassesOfPatterns) {
  expect_shown(R"(('aZ5 _\t\0\200'):gsub('%a', '.'):byte(1, -1))", "46 46 53 32 95 9 0 200");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%c', '')))", "2");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%p', '')))", "1");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%u', '')))", "1");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%x', '')))", "2");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%z', '')))", "1");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('%W', '')))", "5");
  expect_shown(R"(select(2, ('aZ5 _\t\0\200'):gsub('[\128-\255]', '')))", "1");
  expect_shown("('a-z'):gsub('[a%-]', '')", "z 2");
  expect_shown("('a^b'):gsub('[b^]', '')", "a 2");
  expect_shown("('a$b'):find('a$b')", "1 3");
  expect_shown("('a^b'):find('a^b')", "1 3");
  expect_shown(R"(('a\0b'):find('\0b'))", "2 3");
}

TEST(ScriptLibrary, BacktracksInPatterns) {
  expect_shown("('aaab'):match('a-b')", "aaab");
  expect_shown("('aaab'):match('^(a*)(a)b')", "aa a");
  expect_shown("('aaab'):match('^(a-)(a+)b')", " aaa");
  expect_shown("('ab'):match('^a?a?b')", "ab");
  expect_shown("('b'):match('a+b')", "nil");
  expect_shown("('abc'):match('((a)(b))c')", "ab a b");
  expect_shown("('abc'):match('()b()')", "2 3");
  expect_shown(R"(('x "a" "b"'):match('%b""'))", R"("a")");
  expect_shown("('((a)'):find('%b()')", "2 4");
  expect_shown("('one two'):find('%f[%w]%w+%f[%W]', 2)", "5 7");
  expect_shown("('job:12:lock'):match('^(.*):(.*)$')", "job:12 lock");
  expect_shown("('abc'):match('.', 4)", "nil");
  expect_shown("('abc'):match('.', -10)", "a");
  expect_shown("('abc'):gsub('b*', '-')", "-a--c- 4");
  expect_shown("('abc'):gsub('()', '%1')", "1a2b3c4 4");
  expect_shown("('abc'):gsub('.', '%1%0', 0)", "abc 0");
  expect_shown("('abc'):gsub('b', 5)", "a5c 1");
  expect_shown("('^a'):gmatch('^a')()", "^a");
}

TEST(ScriptLibrary, RefusesMalformedPatterns) {
  expect_shown("('a'):match('a)')", "invalid pattern capture");
  expect_shown("('a'):find('%f')", "missing '[' after '%f' in pattern");
  expect_shown("('a'):find('%b(')", "unbalanced pattern");
  expect_shown("('a'):find('%1')", "invalid capture index");
  expect_shown("('a'):find('(a%1)')", "invalid capture index");
  expect_shown("('a'):find('[]')", "malformed pattern (missing ']')");
  expect_shown("('a'):find(('()'):rep(33))", "too many captures");
  expect_shown("('a'):gsub('a', true)", "bad argument #2 to 'gsub' (string/function/table expected)");
  expect_shown("string.find(nil, 'a')", "bad argument #1 to 'find' (string expected, got nil)");
}

TEST(ScriptLibrary, WorksWithTables) {
  expect_shown("table.concat({1, 'a', 2.5}, '-', 2)", "a-2.5");
  expect_shown("table.concat({1, {}})", "invalid value (table) at index 2 in table for 'concat'");
  expect_shown("table.remove({1, 2, 3}, 1), table.maxn({[7] = 1}), table.getn({1, 2}), #{1, 2, nil, 4}", "1 7 2 4");
  expect_shown("(function() local t = {3, 1, 2} table.sort(t) table.insert(t, 2, 9) return unpack(t) end)()",
               "1 9 2 3");
  expect_shown(
      "(function() local s = '' for k in pairs({id = 1, name = 1, delay = 1, [2.5] = 1}) do "
      "s = s .. k end return s end)()",
      "id2.5namedelay");
  expect_shown("table.foreach({[{}] = 5}, function(key, value) return type(key) .. value end)", "table5");
  expect_shown("next({}, 'absent')", "invalid key to 'next'");
  expect_shown("rawset({}, nil, 1)", "table index is nil");
  expect_shown("rawset({}, 0/0, 1)", "table index is NaN");
  expect_shown("rawget(rawset({}, pcall, 1), pcall), rawequal({}, {})", "1 false");
  expect_shown("setmetatable({}, {__index = function(_, key) return type(key) end})[{}]", "table");
}

TEST(ScriptLibrary, HasCoroutinesAndProtectedCalls) {
  expect_shown("coroutine.wrap(function(a) return coroutine.yield(a + 1) end)(1)", "2");
  expect_shown("coroutine.resume(coroutine.create(function() error('inside', 0) end))", "false inside");
  expect_shown("coroutine.yield()", "attempt to yield across metamethod/C-call boundary");
  expect_shown("xpcall(redis.call, function(e) return type(e) end)", "false table");
  expect_shown("pcall(redis.call)", "false ERR Please specify at least one argument for this redis lib call");
  expect_shown("select('#', pcall(function() return nil, nil end))", "3");
  expect_shown(R"(pcall(loadstring('error("x")', '=name')))", "false name:1: x");
  expect_shown("_G[{}]", "Second argument to luaProtectedTableError must be a string or number");
  expect_shown("collectgarbage(), collectgarbage('count') > 0", "0 true");
  expect_shown("collectgarbage('other')", "bad argument #1 to 'collectgarbage' (invalid option 'other')");
}

TEST(ScriptLibrary, ComputesWithDoubles) {
  expect_shown("math.exp(1), math.cos(1), math.tan(1), math.atan2(1, 2)",
               "2.718281828459 0.54030230586814 1.5574077246549 0.46364760900081");
  expect_shown("math.asin(0.5), math.acos(0.5), math.atan(0.5)", "0.5235987755983 1.0471975511966 0.46364760900081");
  expect_shown("math.sinh(1), math.cosh(1), math.tanh(1)", "1.1752011936438 1.5430806348152 0.76159415595576");
  expect_shown("10^15 + 1 - 10^15, 2^-1074, 2^1024, (-2)^3, math.pow(3, 20)",
               "1 4.9406564584125e-324 inf -8 3486784401");
  expect_shown("math.fmod(-7, 3), -7 % 3, math.fmod(1e300, 7), math.log(0)", "-1 2 1 -inf");
  expect_shown(R"(string.format('%d %5.2f %x %s %q', 1.5, 2.345, 255, 1e15, 'a"b'))", R"(1  2.35 ff 1e+15 "a\"b")");
  expect_shown("math.random(0)", "bad argument #1 to 'random' (interval is empty)");
  expect_shown("math.random(2, 1)", "bad argument #2 to 'random' (interval is empty)");
  expect_shown("math.random(1, 2, 3)", "wrong number of arguments");
}

TEST(ScriptLibrary, HasTheHelpersOfRedis) {
  expect_shown("redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING", "0 1 2 3");
  expect_shown("redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL", "0 1 2 2 3");
  expect_shown("select('#', redis.log(redis.LOG_DEBUG, 'a', 1)), select('#', redis.set_repl(redis.REPL_ALL))", "0 0");
  expect_shown("redis.breakpoint(), select('#', redis.debug('a'))", "false 0");
  expect_shown("redis.log(1)", "ERR redis.log() requires two arguments or more.");
  expect_shown("redis.log('a', 'b')", "ERR First argument must be a number (log level).");
  expect_shown("redis.set_repl()", "ERR redis.set_repl() requires two arguments.");
  expect_shown("redis.set_repl(4)",
               "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  expect_shown("redis.setresp()", "ERR redis.setresp() requires one argument.");
  expect_shown("redis.sha1hex()", "ERR wrong number of arguments");
  expect_shown("redis.sha1hex(12)", "7b52009b64fd0a2a49e6d8a939753077792b0554");
  expect_shown("redis.error_reply(1).err", "ERR wrong number or type of arguments");
  expect_shown("redis.error_reply('').err", "ERR ");
  expect_shown("redis.status_reply('a', 'b').err", "ERR wrong number or type of arguments");
}

TEST(ScriptLibrary, HasTheSettingsOfCjson) {
  expect_shown(
      "cjson.encode_max_depth(), cjson.decode_max_depth(), cjson.encode_number_precision(), "
      "cjson.encode_keep_buffer()",
      "1000 1000 14 true");
  expect_shown("cjson.encode_invalid_numbers(), cjson.decode_invalid_numbers(), cjson.encode_sparse_array()",
               "false true false 2 10");
  expect_shown("cjson.encode_max_depth(1), select(2, pcall(cjson.encode, {{}})), cjson.encode_max_depth(1000)",
               "1 Cannot serialise, excessive nesting (2) 1000");
  expect_shown("cjson.decode_max_depth(1), select(2, pcall(cjson.decode, '[[]]')), cjson.decode_max_depth(1000)",
               "1 Found too many nested data structures (2) at character 2 1000");
  expect_shown("cjson.encode_number_precision(3), cjson.encode(math.pi), cjson.encode_number_precision(14)",
               "3 3.14 14");
  expect_shown("cjson.encode_invalid_numbers('null'), cjson.encode(1/0), cjson.encode_invalid_numbers(false)",
               "null null false");
  expect_shown("cjson.encode_invalid_numbers('on'), cjson.encode({0/0, -1/0}), cjson.encode_invalid_numbers(false)",
               "true [nan,-inf] false");
  expect_shown(
      "cjson.decode_invalid_numbers(false), select(2, pcall(cjson.decode, '01')), "
      "cjson.decode_invalid_numbers(true)",
      "false Expected value but found invalid number at character 1 true");
  expect_shown("cjson.encode_max_depth(0)",
               "bad argument #1 to 'encode_max_depth' (expected integer between 1 and 2147483647)");
  expect_shown("cjson.encode_max_depth(1, 2)", "bad argument #2 to 'encode_max_depth' (found too many arguments)");
  expect_shown("cjson.encode_keep_buffer('maybe')", "bad argument #1 to 'encode_keep_buffer' (invalid option 'maybe')");
}

TEST(ScriptLibrary, TreatsTheEdgesOfJson) {
  expect_shown(R"(cjson.encode('\127\128"\\\b\f\r\t'):byte(1, -1))",
               "34 92 117 48 48 55 102 128 92 34 92 92 92 98 92 102 92 114 92 116 34");
  expect_shown("cjson.encode({-0.0, 1e14, 1e15, 1e-7, 123456789.123456789})", "[-0,1e+14,1e+15,1e-07,123456789.12346]");
  expect_shown("cjson.encode({[0] = 1}), cjson.encode({[1.5] = 1})", R"({"0":1} {"1.5":1})");
  expect_shown("cjson.encode(nil), cjson.encode(setmetatable({}, {__index = {1}}))", "null {}");
  expect_shown("cjson.encode()", "bad argument #1 to 'encode' (expected 1 argument)");
  expect_shown("cjson.decode('+1'), cjson.decode('-Infinity'), cjson.decode('007'), cjson.decode(12)", "1 -inf 7 12");
  expect_shown("cjson.decode('null') == cjson.null, #cjson.decode('[null, null]'), next(cjson.decode('{}'))",
               "true 2 nil");
  expect_shown(R"(cjson.decode('{"a": 1, "a": 2}').a)", "2");
  expect_shown("cjson.decode('-')", "Expected value but found invalid number at character 1");
  expect_shown("cjson.decode('nul')", "Expected value but found invalid token at character 1");
  expect_shown("cjson.decode('{1: 2}')", "Expected object key string but found T_NUMBER at character 2");
  expect_shown(R"(cjson.decode('{"a": 1 "b"}'))", "Expected comma or object end but found T_STRING at character 9");
  expect_shown("cjson.decode('[1}')", "Expected comma or array end but found T_OBJ_END at character 3");
  expect_shown(R"(cjson.decode('"\\u12"'))", "Expected value but found invalid unicode escape code at character 2");
  expect_shown(R"(cjson.decode('"\\udc00"'))", "Expected value but found invalid unicode escape code at character 2");
  expect_shown(R"(cjson.decode('1\0'))", "JSON parser does not support UTF-16 or UTF-32");
}

TEST(ScriptLibrary, ChoosesTheWidthsOfMessagePack) {
  expect_shown(
      "#cmsgpack.pack(127), #cmsgpack.pack(255), #cmsgpack.pack(65535), #cmsgpack.pack(2^32 "
      "- 1), #cmsgpack.pack(2^32)",
      "1 2 3 5 9");
  expect_shown(
      "#cmsgpack.pack(-32), #cmsgpack.pack(-128), #cmsgpack.pack(-32768), "
      "#cmsgpack.pack(-2^31), #cmsgpack.pack(-2^31 - 1)",
      "1 2 3 5 9");
  expect_shown(
      "cmsgpack.pack(('x'):rep(31)):byte(), cmsgpack.pack(('x'):rep(255)):byte(), "
      "cmsgpack.pack(('x'):rep(256)):byte()",
      "191 217 218");
  expect_shown(
      "cmsgpack.pack({('x'):rep(15):byte(1, -1)}):byte(), "
      "cmsgpack.pack({('x'):rep(16):byte(1, -1)}):byte(1, 3)",
      "159 220 0 16");
  expect_shown("cmsgpack.pack({[2] = 1}):byte(1, -1)", "129 2 1");
  expect_shown("cmsgpack.pack(1e300, 0/0):byte(), #cmsgpack.pack(0/0)", "203 9");
  expect_shown("(function() local t = {} t[1] = t return #cmsgpack.pack(t) end)()", "17");
  expect_shown(R"(cmsgpack.unpack('\222\0\1\161a\2').a, cmsgpack.unpack('\220\0\2\192\3')[2])", "2 3");
  expect_shown(R"(select('#', cmsgpack.unpack('')), cmsgpack.unpack_limit('\1\2', 0, 1))", "0 1");
  expect_shown(R"(cmsgpack.unpack_one('\1', -1))", "Invalid request to unpack with offset of -1 and limit of 1.");
  expect_shown(R"(cmsgpack.unpack('\196\1a'))", "Bad data format in input.");
  expect_shown("cmsgpack.pack()", "bad argument #0 to 'pack' (MessagePack pack needs input.)");
}

TEST(ScriptLibrary, TreatsTheEdgesOfStructsAndBits) {
  expect_shown("struct.pack('>i16', -2):byte(1, -1)", "0 0 0 0 0 0 0 0 255 255 255 255 255 255 255 254");
  expect_shown(R"(struct.unpack('<I2>I2', '\1\2\1\2'))", "513 258 5");
  expect_shown("struct.unpack('L', struct.pack('L', 2^63))", "9.2233720368548e+18 9");
  expect_shown("struct.pack('c0', 'abc'), struct.size('!8bi3'), struct.size('!2bd')", "abc 6 10");
  expect_shown("struct.pack('c3', 'ab')", "bad argument #3 to 'pack' (string too short)");
  expect_shown("struct.pack('bb', 1)", "bad argument #3 to 'pack' (number expected, got nil)");
  expect_shown("struct.unpack('c0', 'a')", "format 'c0' needs a previous size");
  expect_shown("struct.unpack('b', 'a', 3)", "bad argument #2 to 'unpack' (data string too short)");
  expect_shown("struct.size('s')", "bad argument #1 to 'size' (option 's' has no fixed size)");
  expect_shown("struct.size('c0')", "bad argument #1 to 'size' (option 'c0' has no fixed size)");
  expect_shown("bit.tobit(1.5), bit.tobit(2.5), bit.tobit(-1), bit.tobit('7'), bit.tohex(1, 0)", "2 2 -1 7 ");
  expect_shown("bit.band()", "bad argument #1 to 'band' (number expected, got no value)");
}

TEST(ScriptLibrary, DoesNotOverflowAtExtremeArguments) {
  expect_shown("unpack({}, -2^31, 2^31 - 1)", "too many results to unpack");
  expect_shown("unpack({}, 2^31 - 1, 2^31 - 1)", "nil");
  expect_shown("bit.tohex(255, -2^31)", "000000FF");
  expect_shown("#(''):rep(2^31 - 1)", "0");
  expect_shown("struct.unpack('i32', ('\\255'):rep(32))", "-1 33");
  expect_shown("struct.unpack('b', 'a', -2^63)", "bad argument #2 to 'unpack' (data string too short)");
  expect_shown("cjson.encode({[2^40] = 1})", R"({"1099511627776":1})");
}

}  // namespace
}  // namespace asterism::keys::script
