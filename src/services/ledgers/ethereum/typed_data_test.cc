#include "services/ledgers/ethereum/typed_data.h"

#include <gtest/gtest.h>

namespace asterism::ledgers {
namespace typed_data_test {

namespace json = boost::json;

json::value member(std::string_view name, std::string_view type) { return {{"name", name}, {"type", type}}; }

/// With a domain that has nothing in it.
json::value typed(json::object types, json::value message) {
  types["EIP712Domain"] = json::array{};
  return {
      {"types", std::move(types)}, {"primaryType", "T0"}, {"domain", json::object{}}, {"message", std::move(message)}};
}

std::string name_of(size_t i) { return "T" + std::to_string(i); }

/// Each refers to the next.
json::object chain_of(size_t count) {
  json::object types;
  for (size_t i = 0; i < count; ++i) types[name_of(i)] = json::array{member("next", name_of(i + 1))};
  types[name_of(count)] = json::array{};
  return types;
}

std::string refusal(const json::value& data) {
  const Result<Hash> hash = typed_data_hash(data);
  return hash ? "" : hash.error().message;
}

TEST(TypedData, TypesMayReferToOthersOverSomeSteps) {
  const json::object nothing{{"next", nullptr}};
  EXPECT_EQ(refusal(typed(chain_of(typed_data_depth_max), nothing)), "");
  EXPECT_EQ(refusal(typed(chain_of(typed_data_depth_max + 1), nothing)),
            "type T0 refers to others over more than 32 steps");
  EXPECT_EQ(refusal(typed(chain_of(50'000), nothing)), "type T0 refers to others over more than 32 steps");
  EXPECT_EQ(refusal(typed({{"T0", json::array{member("next", "T0[]")}}}, {{"next", json::array{}}})), "");
}

TEST(TypedData, DataMayBeNestedToSomeDepth) {
  json::value message{{"next", json::array{}}};
  for (int i = 0; i < typed_data_depth_max; ++i) message = {{"next", json::array{message}}};
  EXPECT_EQ(refusal(typed({{"T0", json::array{member("next", "T0[]")}}}, message)), "the data is nested too deeply");
}

/// Each type is hashed with all that it refers to, which grows with the square of their number.
TEST(TypedData, TypesThatReferToOneAnotherInManyWaysAreRefused) {
  constexpr size_t count = 300;
  json::object types, message;
  for (size_t i = 0; i < count; ++i) {
    json::array members;
    for (size_t j = 0; j < count; ++j) members.push_back(member("m" + std::to_string(j), name_of(j)));
    types[name_of(i)] = std::move(members);
    message["m" + std::to_string(i)] = nullptr;
  }
  json::object all;
  for (const auto& [name, _] : message) all[name] = message;
  EXPECT_EQ(refusal(typed(types, all)), "the types refer to one another too often");
}

TEST(TypedData, LongNamesCostNoMoreForManyValues) {
  const std::string name(200'000, 'n');
  const json::object types{{"T0", json::array{member("all", name + "[]"), member("numbers", "uint" + name + "[]")}},
                           {name, json::array{}}};
  const json::object message{{"all", json::array(200'000, json::object{})}, {"numbers", json::array(200'000, 1)}};
  EXPECT_EQ(refusal(typed(types, message)), "");
}

TEST(TypedData, MembersHaveDifferentNames) {
  EXPECT_EQ(refusal(typed({{"T0", json::array{member("a", "uint8"), member("a", "uint8")}}}, {{"a", 1}})),
            "type T0 has two members a");
}

}  // namespace typed_data_test
}  // namespace asterism::ledgers
