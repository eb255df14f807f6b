#include "services/ledgers/ethereum/rpc_call.h"

#include <algorithm>

#include "services/ledgers/shown.h"

namespace asterism::ledgers {

static const json::value null;

RpcError RpcError::of(const Error& error) {
  switch (error.code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::unsupported:
      return {.code = refused, .message = error.message};
    case ErrorCode::overloaded:
      return {.code = overloaded, .message = error.message};
    case ErrorCode::timeout:
    case ErrorCode::unavailable:
      return {.code = refused, .message = "the chain does not answer: " + error.message};
    default:
      return {.code = internal, .message = error.message};
  }
}

RpcCall::RpcCall(std::string_view method, json::value parameters, Accounts accounts)
    : method_(method),
      accounts_(accounts),
      parameters_(parameters.is_array() ? std::move(parameters.get_array()) : json::array()) {
  if (!parameters.is_array() && !parameters.is_null())
    fail({.code = RpcError::invalid_parameters, .message = "the parameters are no array"});
}

const json::value& RpcCall::at(size_t i) const { return i < parameters_.size() ? parameters_[i] : null; }

void RpcCall::fail(RpcError error) {
  if (!failure_) failure_ = std::move(error);
}

void RpcCall::refuse(const json::value& value, const char* what) {
  fail({.code = RpcError::invalid_parameters,
        .message = fmt::format("invalid {} in {}: {}", what, method_, shown(json::serialize(value)))});
}

void RpcCall::expect_at_most(size_t count) {
  for (size_t i = count; i < parameters_.size(); ++i)
    if (has(i)) return invalid(fmt::format("too many arguments for {}, want at most {}", method_, count));
}

void RpcCall::expect_members(const json::value& value, const char* what,
                             std::initializer_list<std::string_view> names) {
  for (const json::key_value_pair& each : map(value, what)) {
    const std::string_view name = each.key();
    if (!each.value().is_null() && std::ranges::find(names, name) == names.end())
      return invalid(fmt::format("unsupported field \"{}\" in the {} of {}", shown(name), what, method_));
  }
}

const json::array& RpcCall::list(const json::value& value, const char* what) {
  static const json::array empty;
  if (!value.is_array() && !value.is_null()) refuse(value, what);
  return value.is_array() ? value.get_array() : empty;
}

const json::object& RpcCall::map(const json::value& value, const char* what) {
  static const json::object empty;
  if (!value.is_object() && !value.is_null()) refuse(value, what);
  return value.is_object() ? value.get_object() : empty;
}

uint256 RpcCall::number(const json::value& value) {
  if (value.is_uint64()) return value.get_uint64();
  if (value.is_int64() && value.get_int64() >= 0) return static_cast<uint64_t>(value.get_int64());
  if (value.is_string()) {
    if (value.get_string() == "0x") return {};
    const std::string_view text = value.get_string();
    const bool is_too_long = text.starts_with("0x") && text.size() > 2 + 2 * sizeof(Hash);
    if (const auto parsed = is_too_long ? std::nullopt : parse_uint256(text)) return *parsed;
  }
  refuse(value, "number");
  return {};
}

uint64_t RpcCall::small_number(const json::value& value) {
  const uint256 wide = number(value);
  if (!wide.fits_64_bits()) refuse(value, "number");
  return wide.saturated();
}

Bytes RpcCall::data(const json::value& value) {
  Bytes bytes;
  const std::string_view text = value.is_string() ? std::string_view(value.get_string()) : std::string_view();
  if (!text.starts_with("0x") || !from_hex(text.substr(2), bytes)) refuse(value, "data");
  return bytes;
}

bool RpcCall::yes_or_no(const json::value& value) {
  if (!value.is_bool()) refuse(value, "boolean");
  return value.is_bool() && value.get_bool();
}

std::vector<AccessListEntry> RpcCall::access_list(const json::value& value) {
  std::vector<AccessListEntry> entries;
  for (const json::value& entry : list(value, "access list")) {
    expect_members(entry, "access list", {"address", "storageKeys"});
    entries.push_back({.address = address(member(entry, "address")), .keys = {}});
    for (const json::value& key : list(member(entry, "storageKeys"), "access list"))
      entries.back().keys.push_back(to_uint256(hash(key)));
  }
  return entries;
}

std::vector<Authorization> RpcCall::authorizations(const json::value& value) {
  std::vector<Authorization> entries;
  for (const json::value& entry : list(value, "authorization list")) {
    expect_members(entry, "authorization", {"chainId", "address", "nonce", "yParity", "v", "r", "s"});
    const json::value& parity = member(entry, "yParity");
    uint256 y_parity = number(parity.is_null() ? member(entry, "v") : parity);
    if (parity.is_null() && y_parity >= 27) y_parity = y_parity - 27;
    entries.push_back({.chain_id = number(member(entry, "chainId")),
                       .address = address(member(entry, "address")),
                       .nonce = small_number(member(entry, "nonce")),
                       .y_parity = y_parity,
                       .r = number(member(entry, "r")),
                       .s = number(member(entry, "s"))});
    if (y_parity > UINT8_MAX) refuse(entry, "authorization");
  }
  return entries;
}

TransactionRequest RpcCall::transaction(const json::value& value) {
  TransactionRequest request;
  if (!value.is_object()) refuse(value, "transaction");
  expect_members(value, "transaction",
                 {"from", "to", "nonce", "gas", "gasLimit", "gasPrice", "maxFeePerGas", "maxPriorityFeePerGas", "value",
                  "input", "data", "accessList", "authorizationList", "chainId", "networkId", "type",
                  "maxFeePerBlobGas", "blobVersionedHashes",
                  // Clients run a mined transaction again as they got it, to learn why it failed.
                  "hash", "blockHash", "blockNumber", "blockTimestamp", "transactionIndex", "v", "r", "s", "yParity"});
  const auto find = [&](const char* name, const char* alias = nullptr) {
    const json::value &found = member(value, name), &other = alias != nullptr ? member(value, alias) : null;
    if (!found.is_null() && !other.is_null() && found != other)
      invalid(fmt::format("both \"{}\" and \"{}\" are set and not equal", name, alias));
    return !found.is_null() ? &found : !other.is_null() ? &other : nullptr;
  };
  const auto read_number = [&](const char* name, auto& into) {
    if (const json::value* found = find(name)) into = number(*found);
  };
  if (const auto* from = find("from")) request.from = address(*from);
  if (const auto* to = find("to"); to != nullptr && *to != "0x") request.to = address(*to);
  if (const auto* nonce = find("nonce")) request.nonce = small_number(*nonce);
  if (const auto* gas = find("gas", "gasLimit")) request.gas = small_number(*gas);
  if (const auto* id = find("chainId") != nullptr ? find("chainId") : find("networkId"))
    request.chain_id = small_number(*id);
  read_number("gasPrice", request.gas_price);
  read_number("maxFeePerGas", request.max_fee_per_gas);
  read_number("maxPriorityFeePerGas", request.max_priority_fee_per_gas);
  read_number("value", request.value);
  if (const auto* input = find("input", "data")) request.data = data(*input);
  if (const auto* entries = find("accessList")) request.access_list = access_list(*entries);
  request.authorizations = authorizations(member(value, "authorizationList"));
  // Without blobs their price changes nothing.
  if (const auto* price = find("maxFeePerBlobGas")) number(*price);
  if (!list(member(value, "blobVersionedHashes"), "blob hashes").empty())
    invalid("blobVersionedHashes: transactions with blobs are not supported");
  if (const auto* type = find("type")) {
    const uint64_t given = small_number(*type);
    request.type = static_cast<TransactionType>(given);
    if (given > static_cast<uint64_t>(TransactionType::set_code) || request.type == TransactionType::blob)
      invalid(fmt::format("transaction type {} is not supported", given));
  }
  return request;
}

LogCriteria RpcCall::criteria(const json::value& filter) {
  constexpr size_t topics_max = 4;
  expect_members(filter, "filter", {"address", "topics", "fromBlock", "toBlock", "blockHash"});
  LogCriteria criteria;
  const auto each = [](const json::value& one_or_more, const auto& take) {
    if (one_or_more.is_null()) return;
    if (!one_or_more.is_array()) return take(one_or_more);
    for (const json::value& one : one_or_more.get_array()) take(one);
  };
  each(member(filter, "address"), [&](const json::value& one) { criteria.addresses.push_back(address(one)); });
  const json::array& topics = list(member(filter, "topics"), "topics");
  if (topics.size() > topics_max) invalid(fmt::format("a filter has at most {} topics", topics_max));
  for (const json::value& place : topics) {
    std::vector<Hash>& welcome = criteria.topics.emplace_back();
    bool any = false;
    each(place, [&](const json::value& one) {
      if (one.is_null()) {
        any = true;
      } else {
        welcome.push_back(hash(one));
      }
    });
    if (any) welcome.clear();
  }
  return criteria;
}

const json::value& member(const json::value& object, std::string_view name) {
  const json::object* members = object.if_object();
  const json::value* found = members != nullptr ? members->if_contains(name) : nullptr;
  return found != nullptr ? *found : null;
}

json::value quantity(const uint256& value) { return json::value(to_string(value)); }
json::value hex(BytesView bytes) { return json::value("0x" + to_hex(bytes)); }

Bytes encode_result(const json::value& result) { return "\"result\":" + json::serialize(result); }

Bytes encode_error(const RpcError& error) {
  json::object object{{"code", error.code}, {"message", to_utf8(error.message)}};
  if (error.data) object["data"] = *error.data;
  return "\"error\":" + json::serialize(object);
}

std::optional<json::value> result_in(BytesView members) {
  json::error_code malformed;
  json::value response = json::parse(fmt::format("{{{}}}", members), malformed);
  json::object* object = response.if_object();
  json::value* result = object != nullptr ? object->if_contains("result") : nullptr;
  return result != nullptr ? std::optional(std::move(*result)) : std::nullopt;
}

Bytes unknown_method(std::string_view method) {
  return encode_error({.code = RpcError::unknown_method,
                       .message = fmt::format("the method {} does not exist/is not available", method)});
}

Bytes encode_response(const json::value& id, BytesView members) {
  constexpr BytesView start = R"({"jsonrpc":"2.0","id":)";
  const Bytes id_text = json::serialize(id);
  Bytes response;
  response.reserve(start.size() + id_text.size() + members.size() + 2);
  response.append(start).append(id_text).append(",").append(members).append("}");
  return response;
}

}  // namespace asterism::ledgers
