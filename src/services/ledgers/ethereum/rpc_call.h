// One call of JSON-RPC 2.0: its parameters, as Ethereum's clients write values, and its answer.
#pragma once

#include <boost/json.hpp>

#include "services/ledgers/ethereum/command.h"
#include "services/ledgers/ethereum/development_accounts.h"

namespace asterism::ledgers {

namespace json = boost::json;

/// Codes: those of JSON-RPC and of geth.
struct RpcError {
  static constexpr int malformed = -32700, invalid_request = -32600, unknown_method = -32601,
                       invalid_parameters = -32602, internal = -32603, refused = -32000, overloaded = -32005,
                       reverted = 3;
  int code = internal;
  std::string message{};
  std::optional<json::value> data{};

  /// What the chain or the cluster said.
  static RpcError of(const Error& error);
};

/// Reads a call's parameters. Reading one that is missing or malformed gives a zero and makes the call fail: the caller
/// checks failure() once, in the end.
class RpcCall {
 public:
  /// `accounts`, whose keys the node holds, must outlive it.
  RpcCall(std::string_view method, json::value parameters, Accounts accounts = development_accounts());

  Accounts accounts() const { return accounts_; }
  const std::string& method() const { return method_; }
  const json::array& parameters() const { return parameters_; }
  /// Null where it is missing.
  const json::value& at(size_t i) const;
  bool has(size_t i) const { return !at(i).is_null(); }
  /// Fails where there are more parameters. Nulls count as missing, here and below.
  void expect_at_most(size_t count);
  /// Fails unless the value is missing, or an object without other members than these.
  void expect_members(const json::value& value, const char* what, std::initializer_list<std::string_view> names);

  // Of a value among the parameters. Numbers may be hexadecimal, decimal or JSON's own.

  uint256 number(const json::value& value);
  uint64_t small_number(const json::value& value);
  Bytes data(const json::value& value);
  Address address(const json::value& value) { return fixed<Address>(value, "address"); }
  Hash hash(const json::value& value) { return fixed<Hash>(value, "hash"); }
  bool yes_or_no(const json::value& value);
  /// False where it is missing.
  bool flag(const json::value& value) { return !value.is_null() && yes_or_no(value); }
  /// Empty where it is missing.
  const json::array& list(const json::value& value, const char* what);
  const json::object& map(const json::value& value, const char* what);
  /// A transaction or call. `from` may be missing.
  TransactionRequest transaction(const json::value& value);
  LogCriteria criteria(const json::value& filter);

  const std::optional<RpcError>& failure() const { return failure_; }
  /// The first reason counts.
  void fail(RpcError error);
  void invalid(std::string why) { fail({.code = RpcError::invalid_parameters, .message = std::move(why)}); }

 private:
  template <class T>
  T fixed(const json::value& value, const char* what) {
    const Bytes bytes = data(value);
    if (bytes.size() == sizeof(T::bytes)) return from_bytes<T>(bytes);
    refuse(value, what);
    return {};
  }
  void refuse(const json::value& value, const char* what);
  std::vector<AccessListEntry> access_list(const json::value& value);
  std::vector<Authorization> authorizations(const json::value& value);

  std::string method_;
  Accounts accounts_;
  json::array parameters_;
  std::optional<RpcError> failure_;
};

// Values as clients expect them.

json::value quantity(const uint256& value);
json::value hex(BytesView bytes);
template <size_t length>
json::value hex(const FixedBytes<length>& value) {
  return hex(value.view());
}

/// Of an object; null where it is missing, or the value is no object.
const json::value& member(const json::value& object, std::string_view name);

/// The members of a response beside its id: `"result":…` or `"error":…`.
Bytes encode_result(const json::value& result);
Bytes encode_error(const RpcError& error);
Bytes unknown_method(std::string_view method);
/// Of such members; nothing where they are an error, or malformed.
std::optional<json::value> result_in(BytesView members);
/// A whole response. `id` as the request has it.
Bytes encode_response(const json::value& id, BytesView members);

}  // namespace asterism::ledgers
