// The expected texts are those of Redis 7.0.15, except in the last test.
#include <gtest/gtest.h>

#include "keys/script/test_rig.h"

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
