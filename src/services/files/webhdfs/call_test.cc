#include "services/files/webhdfs/call.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace asterism::webhdfs {
namespace call_test {

HttpRequest request(HttpMethod method, std::string path, std::vector<std::pair<std::string, std::string>> query) {
  HttpRequest made;
  made.method = method;
  made.path = std::move(path);
  made.query = std::move(query);
  return made;
}

TEST(WebHdfsCall, PathsAndNamesAreReadAsClientsWriteThem) {
  const Call call =
      parse_call(request(HttpMethod::get, "/webhdfs/v1//a//b c/", {{"OP", "getFileStatus"}, {"User.Name", "ada"}}));
  EXPECT_EQ(call.path, "/a/b c");
  EXPECT_EQ(call.operation, "GETFILESTATUS");
  EXPECT_EQ(call.user.name, "ada");
  EXPECT_EQ(parse_call(request(HttpMethod::get, "/webhdfs/v1", {})).path, "/");
  EXPECT_EQ(parse_call(request(HttpMethod::get, "/webhdfs/v1/", {})).path, "/");
  EXPECT_EQ(parse_call(request(HttpMethod::get, "/webhdfs/v1/", {{"user.name", "ada"}, {"doas", "eve"}})).user.name,
            "eve");
}

TEST(WebHdfsCall, ParametersAreCheckedInTheWordsThatClientsLookFor) {
  const Call call = parse_call(request(
      HttpMethod::get, "/webhdfs/v1/",
      {{"permission", "1750"}, {"offset", "12"}, {"length", "-1"}, {"overwrite", "TRUE"}, {"recursive", "maybe"}}));
  EXPECT_EQ(call.permission(0644).value(), 01750);
  EXPECT_EQ(call.number("offset", 0).value(), 12u);
  EXPECT_EQ(call.number("missing", 7).value(), 7u);
  EXPECT_EQ(call.number("length", 0).error().message,
            "Invalid value for webhdfs parameter \"length\": '-1' is no number of this range");
  EXPECT_TRUE(call.flag("overwrite", false).value());
  EXPECT_FALSE(call.flag("recursive", false));
  for (const char* bad : {"8", "0o755", "10000"})
    EXPECT_FALSE(parse_call(request(HttpMethod::put, "/webhdfs/v1/", {{"permission", bad}})).permission(0)) << bad;
}

TEST(WebHdfsCall, TheLocationOfItsBytesSaysTheSame) {
  const Call call = parse_call(request(HttpMethod::put, "/webhdfs/v1/a b/ü?&#",
                                       {{"op", "create"}, {"user.name", "a&b"}, {"overwrite", "true"}}));
  const std::string location = data_location(call, "http://n1:9870");
  EXPECT_EQ(location,
            "http://n1:9870/webhdfs/v1/a%20b/%C3%BC%3F%26%23?op=CREATE&overwrite=true&user.name=a%26b&data=true");
  HttpRequestDecoder decoder;
  Bytes bytes = "PUT " + location + " HTTP/1.1\r\nHost: n1\r\n\r\n";
  ASSERT_TRUE(decoder.feed(bytes));
  const Call again = parse_call(decoder.take());
  EXPECT_EQ(again.path, call.path);
  EXPECT_EQ(again.user.name, "a&b");
  EXPECT_TRUE(again.flag("data", false).value());
}

TEST(WebHdfsCall, ErrorsNameTheClassThatClientsRaise) {
  const auto told = [](ErrorCode code) {
    const HttpResponse response = error_response(Error{code, "why"});
    const auto exception = boost::json::parse(response.body).at("RemoteException");
    EXPECT_EQ(*response.header("Content-Type"), "application/json");
    EXPECT_EQ(std::string_view(exception.at("message").as_string()), "why");
    return fmt::format("{} {}", response.status, std::string_view(exception.at("javaClassName").as_string()));
  };
  EXPECT_EQ(told(ErrorCode::not_found), "404 java.io.FileNotFoundException");
  EXPECT_EQ(told(ErrorCode::unauthorized), "403 org.apache.hadoop.security.AccessControlException");
  EXPECT_EQ(told(ErrorCode::invalid_argument), "400 java.lang.IllegalArgumentException");
  EXPECT_EQ(told(ErrorCode::already_exists), "403 org.apache.hadoop.fs.FileAlreadyExistsException");
  EXPECT_EQ(told(ErrorCode::unavailable), "403 org.apache.hadoop.ipc.RetriableException");
  for (const auto& [quota, exception] :
       {std::pair(Names::names_quota, "NSQuotaExceededException"), std::pair(Names::bytes_quota, "DSQuotaExceeded")})
    EXPECT_TRUE(error_response(Error{ErrorCode::no_space, std::string(quota) + "/a"}).body.contains(exception));
}

TEST(WebHdfsCall, ValuesOfAttributes) {
  EXPECT_EQ(parse_attribute("\"text\"").value(), "text");
  EXPECT_EQ(parse_attribute("0x6162").value(), "ab");
  EXPECT_EQ(parse_attribute("0sYWI=").value(), "ab");
  EXPECT_EQ(parse_attribute("plain").value(), "plain");
  EXPECT_EQ(parse_attribute("").value(), "");
  EXPECT_FALSE(parse_attribute("0xzz"));
  for (const char* encoding : {"TEXT", "HEX", "BASE64", ""})
    EXPECT_EQ(parse_attribute(print_attribute("a\x01 b", encoding)).value(), "a\x01 b") << encoding;
}

}  // namespace call_test
}  // namespace asterism::webhdfs
