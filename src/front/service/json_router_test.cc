#include "front/service/json_router.h"

#include <gtest/gtest.h>

#include "engine/base/base64.h"
#include "engine/runtime/sim/machine.h"

namespace asterism {
namespace json_router_test {

using enum JsonMember::Type;

struct JsonRouterTest : testing::Test {
  JsonRouterTest() { machine.start(); }

  static HttpRequest post(Bytes body, HttpHeaders more = {}, std::string type = "application/json") {
    HttpRequest request;
    request.method = HttpMethod::post;
    request.headers = std::move(more);
    request.headers.emplace_back("Host", "127.0.0.1:80");
    request.headers.emplace_back("Content-Type", std::move(type));
    request.body = std::move(body);
    return request;
  }

  /// The status and the body. The router is gone before its route is called.
  std::string ask(HttpRequest request) {
    const auto handler = [this](JsonCall& call) -> Task<Result<boost::json::object>> {
      ++handled;
      co_await sleep_for(1ms);
      if (planted) co_return fail(*planted);
      co_return call.body;
    };
    const ServiceRoute served = JsonRouter(guard, dialect).route(route, handler);
    std::string told;
    const auto asking = [&]() -> Task<void> {
      const HttpResponse response = co_await served.handler(std::move(request));
      told = fmt::format("{} {}", response.status, response.body);
    };
    machine.spawn(asking());
    simulation.run_for(1s);
    return told;
  }

  sim::Simulation simulation{1};
  sim::Machine& machine = simulation.add_machine({});
  HttpGuard guard{"secret"};
  JsonDialect dialect;
  JsonRoute route{.path = "/x", .members = {{"t", text}, {"n", number}, {"f", flag}, {"l", texts}, {"a"}}};
  std::optional<Error> planted;
  int handled = 0;
  const HttpHeaders elsewhere{{"Origin", "http://example.com"}};
  const std::string foreign_page = R"(403 {"error":"only pages of this node may do this, with application/json"})";
};

TEST_F(JsonRouterTest, MembersOfTheRightTypeReachTheHandler) {
  const std::string body = R"({"t":"x","n":0,"f":false,"l":["a"],"a":null})";
  EXPECT_EQ(ask(post(body)), "200 " + body);
  EXPECT_EQ(ask(post("{}", {{"Origin", "http://127.0.0.1:80"}}, "application/json; charset=utf-8")), "200 {}");
}

TEST_F(JsonRouterTest, ARouteForSuperusersRefusesOtherUsers) {
  AccessState access;
  Authenticator logins(access, machine.disk(), machine.random(), Audit(Log()), {.iterations = 4096});
  uint64_t index = 0;
  for (const char* name : {"root", "ada"}) {
    Role role;
    role.name = name;
    role.login = true;
    role.superuser = role.name == "root";
    role.password = make_verifier("secret", "0123456789abcdef", 4096);
    ASSERT_TRUE(access.apply(++index, AccessState::create(role)));
  }
  guard = HttpGuard(logins, access, "");
  route.superuser = true;
  EXPECT_TRUE(ask(post("{}", {{"Authorization", "Basic " + to_base64("ada:secret")}})).starts_with("403"));
  EXPECT_EQ(handled, 0);
  EXPECT_EQ(ask(post("{}", {{"Authorization", "Basic " + to_base64("root:secret")}})), "200 {}");
}

TEST_F(JsonRouterTest, BadBodiesDoNot) {
  for (const char* body : {"", "{", "[]", "1", "{} {}"})
    EXPECT_EQ(ask(post(body)), R"(400 {"error":"the body is no JSON object","code":"invalid_argument"})") << body;
  for (const char* body : {R"({"t":1})", R"({"n":-1})", R"({"n":1.5})", R"({"n":9223372036854775808})", R"({"f":0})",
                           R"({"l":["a",1]})", R"({"l":"a"})", R"({"":1})", R"({"t":"x","other":1})"})
    EXPECT_TRUE(ask(post(body)).starts_with(R"(400 {"error":"the parameter )")) << body;
  EXPECT_EQ(handled, 0);
}

TEST_F(JsonRouterTest, OtherPagesAndFormsAreRefusedBeforeTheBodyIsRead) {
  EXPECT_TRUE(ask(post("{", elsewhere)).starts_with("403 {"));
  EXPECT_TRUE(ask(post("{}", {}, "text/plain")).starts_with("403 {"));
  dialect.checks_origin_only = true;
  EXPECT_EQ(ask(post("{}", elsewhere)), foreign_page);
  EXPECT_EQ(handled, 0);
  EXPECT_EQ(ask(post("{}", {}, "text/plain")), "200 {}");
}

TEST_F(JsonRouterTest, AProvenRouteNeedsTheFoldersSecret) {
  route.proven = true;
  EXPECT_TRUE(ask(post("{}")).starts_with("403 this needs the secret"));
  EXPECT_TRUE(ask(post("{}", {folder_secret_header("wrong")})).starts_with("403 this needs the secret"));
  EXPECT_EQ(handled, 0);
  EXPECT_EQ(ask(post("{}", {folder_secret_header("secret")})), "200 {}");
}

TEST_F(JsonRouterTest, AGetHasNoBody) {
  route.method = HttpMethod::get;
  EXPECT_EQ(ask(post("{", elsewhere, "text/plain")), "200 {}");
}

TEST_F(JsonRouterTest, OnlyErrorsThatMayPassAre503) {
  using enum ErrorCode;
  const std::pair<ErrorCode, int> cases[] = {{unauthorized, 403}, {not_found, 404},  {already_exists, 409},
                                             {too_large, 400},    {corrupt, 400},    {unavailable, 503},
                                             {timeout, 503},      {not_leader, 503}, {io, 503}};
  for (const auto& [code, status] : cases) {
    planted = {code, "why\xff"};
    EXPECT_EQ(ask(post("{}")), fmt::format(R"({} {{"error":"why{}","code":"{}"}})", status, "\uFFFD", to_string(code)));
  }
}

TEST_F(JsonRouterTest, ADialectChoosesStatusesAndMayTakeAnyMember) {
  dialect = {.status_of = [](const Error&) { return 409; }, .checks_members = false};
  EXPECT_EQ(ask(post("{}", elsewhere)), foreign_page);
  EXPECT_EQ(ask(post("[]")), R"(409 {"error":"the body is no JSON object","code":"invalid_argument"})");
  EXPECT_EQ(ask(post(R"({"t":1,"other":2})")), R"(200 {"t":1,"other":2})");
}

TEST(JsonCallTest, MembersOfAnotherTypeAreAbsent) {
  const JsonCall call{.request = {}, .sender = {}, .body = {{"text", "x"}, {"one", 1}, {"minus", -1}}};
  EXPECT_EQ(call.text("text") + call.text("one") + call.text("none"), "x");
  EXPECT_EQ(call.number("one", 7), 1u);
  EXPECT_EQ(call.number("minus", 7), 0u);
  EXPECT_EQ(call.number("text", 7), 7u);
  EXPECT_FALSE(call.flag("one"));
  EXPECT_TRUE(call.texts("text").empty());
}

}  // namespace json_router_test
}  // namespace asterism
