#include "services/ledgers/ethereum/query.h"

#include <unordered_map>

#include "services/ledgers/shown.h"

namespace asterism::ledgers {

json::value EarlierQuestion::to_json() const {
  ForkPoint written = fork;
  return {{"method", method}, {"params", parameters}, {"later", later}, {"fork", hex(encode_record(written))}};
}

EarlierQuestion EarlierQuestion::from_json(const json::value& value) {
  RpcCall reader("", {});
  const json::value& asked = ledgers::member(value, "method");
  const auto list = [&](const char* name) {
    const json::value& found = ledgers::member(value, name);
    return found.is_array() ? found.get_array() : json::array{};
  };
  return {.method = asked.is_string() ? std::string(asked.get_string()) : std::string(),
          .parameters = list("params"),
          .later = list("later"),
          .fork = decode_record<ForkPoint>(reader.data(ledgers::member(value, "fork"))).value_or(ForkPoint{})};
}

json::value Query::ask_earlier(std::string_view method, json::array parameters, json::array later) {
  earlier = {std::string(method), std::move(parameters), std::move(later), chain.settings().fork.value_or(ForkPoint{})};
  return {};
}

std::optional<uint64_t> Query::find_block(const json::value& which) {
  if (which.is_null()) return chain.head();
  if (const json::object* object = which.if_object()) {
    call.expect_members(which, "block", {"blockHash", "blockNumber", "requireCanonical"});
    if (object->contains("blockHash") && object->contains("blockNumber"))
      call.invalid("cannot specify both blockHash and blockNumber");
    if (const json::value* hash = object->if_contains("blockHash")) return chain.number_of(call.hash(*hash));
    if (const json::value* number = object->if_contains("blockNumber")) return find_block(*number);
  }
  const std::string_view name = which.is_string() ? std::string_view(which.get_string()) : std::string_view();
  if (name == "latest" || name == "pending" || name == "safe" || name == "finalized") return chain.head();
  if (name == "earliest") return 0;
  if (name.size() == 66) return chain.number_of(call.hash(which));
  const uint64_t number = call.small_number(which);
  return number <= chain.head() ? std::optional(number) : std::nullopt;
}

bool Query::names_hash(const json::value& which) {
  const json::object* object = which.if_object();
  return object != nullptr ? object->contains("blockHash") : which.is_string() && which.get_string().size() == 66;
}

uint64_t Query::block_number(const json::value& which) {
  const auto found = find_block(which);
  if (found && *found >= chain.first()) return *found;
  if (found || (is_fork() && names_hash(which))) {
    ask_earlier();
  } else {
    call.fail({.code = RpcError::refused, .message = "block not found: " + shown(json::serialize(which))});
  }
  return chain.head();
}

const QueryMethod* find_query(std::string_view name) {
  static const std::unordered_map<std::string_view, const QueryMethod*> methods = [] {
    std::unordered_map<std::string_view, const QueryMethod*> all;
    for (const auto group : {block_methods(), pool_methods(), state_methods(), trace_methods(), simulation_methods()}) {
      for (const QueryMethod& method : group) all.emplace(method.name, &method);
    }
    return all;
  }();
  const auto found = methods.find(name);
  return found == methods.end() ? nullptr : found->second;
}

Result<Attempt> answer(const QueryMethod& method, Query& query) {
  const json::value result = query.call.failure() ? json::value() : method.answer(query);
  if (query.chain.failure()) return encode_error(RpcError::of(*query.chain.failure()));
  if (query.earlier) return Bytes(EarlierQuestion::member) + json::serialize(query.earlier->to_json());
  if (query.chain.unknown().any()) return query.chain.unknown();
  if (query.call.failure()) return encode_error(*query.call.failure());
  Bytes members = query.text.empty() ? encode_result(result) : "\"result\":" + query.text;
  if (members.size() <= answer_bytes_max) return members;
  return encode_error({.code = RpcError::refused, .message = "the answer is too large: ask for less"});
}

Result<Attempt> answer(const std::string& method, BytesView parameters, const OrderedMap& map, uint64_t now_s,
                       std::vector<std::string>& printed, bool must_be_quick) {
  const QueryMethod* known = find_query(method);
  if (known == nullptr) return unknown_method(method);
  json::error_code error;
  RpcCall call(method, json::parse(parameters, error));
  const ChainReader reader(map);
  Query query{.call = call, .chain = reader, .now_s = now_s, .must_be_quick = must_be_quick};
  Result<Attempt> members = answer(*known, query);
  if (query.has_given_up) return fail(ErrorCode::too_large, "the answer is too long for the core");
  printed = std::move(query.printed);
  return members;
}

}  // namespace asterism::ledgers
