#include "front/access/scram_exchange.h"

#include <gtest/gtest.h>

#include "engine/base/base64.h"

namespace asterism {
namespace scram_exchange_test {

// The example of RFC 7677, section 3.
constexpr std::string_view client_first = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
constexpr std::string_view server_nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
constexpr std::string_view client_final =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

PasswordVerifier pencil() {
  Bytes salt;
  EXPECT_TRUE(from_base64("W22ZaJ0SNY7soEsUEjb6gQ==", salt));
  return make_verifier("pencil", salt, 4096);
}

TEST(ScramExchange, FollowsTheExampleOfTheSpecification) {
  auto exchange = ScramExchange::begin(client_first).value();
  EXPECT_EQ(exchange.user(), "user");
  EXPECT_EQ(exchange.challenge(pencil(), server_nonce),
            "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
  EXPECT_EQ(exchange.finish(client_final).value(), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

TEST(ScramExchange, RefusesWhatDoesNotFit) {
  const auto finish = [](std::string_view last, std::string_view nonce = server_nonce) {
    auto exchange = ScramExchange::begin(client_first).value();
    (void)exchange.challenge(pencil(), nonce);
    return exchange.finish(last);
  };
  EXPECT_EQ(finish(client_final, "other").error().code, ErrorCode::unauthorized);
  std::string wrong(client_final);
  wrong[wrong.find("p=d") + 2] = 'e';
  EXPECT_EQ(finish(wrong).error().code, ErrorCode::unauthorized);
  EXPECT_EQ(finish("c=biws").error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(finish("").error().code, ErrorCode::invalid_argument);
}

TEST(ScramExchange, TakesAPasswordWithAndWithoutSaslprep) {
  const auto finish = [](const PasswordVerifier& verifier) {
    auto exchange = ScramExchange::begin(client_first).value();
    (void)exchange.challenge(parse_verifier(format_verifier(verifier)).value(), server_nonce);
    return exchange.finish(client_final);
  };
  // The client has turned the password into "pencil".
  const std::string_view with_soft_hyphen = "pen\u00ADcil";
  const PasswordVerifier verifier = make_new_verifier(with_soft_hyphen, pencil().salt, 4096, ScramHash::sha256);
  EXPECT_EQ(finish(verifier).value(), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
  EXPECT_EQ(verifier.stored_key, make_verifier(with_soft_hyphen, pencil().salt, 4096).stored_key);
  EXPECT_EQ(make_new_verifier("pencil", pencil().salt, 4096, ScramHash::sha256), pencil());
  EXPECT_FALSE(finish(make_new_verifier("pen\u00A0cil", pencil().salt, 4096, ScramHash::sha256)));
}

TEST(ScramExchange, ReadsNames) {
  EXPECT_EQ(ScramExchange::begin("n,,n=a=2Cb=3Dc,r=x").value().user(), "a,b=c");
  for (const char* bad : {"", "n,,", "p=tls-unique,,n=a,r=x", "n,a=b,n=a,r=x", "n,,n=a=2,r=x", "n,,n=a", "n,,r=x,n=a"})
    EXPECT_FALSE(ScramExchange::begin(bad)) << bad;
}

}  // namespace scram_exchange_test
}  // namespace asterism
