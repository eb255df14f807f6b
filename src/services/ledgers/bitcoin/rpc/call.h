// One call of Bitcoin's JSON-RPC: its parameters and its result.
#pragma once

#include <boost/json.hpp>
#include <expected>
#include <span>

#include "services/ledgers/bitcoin/publisher.h"
#include "services/ledgers/bitcoin/wallet.h"

namespace asterism::bitcoin::rpc {

using Json = boost::json::value;

/// The codes of Bitcoin Core.
enum class Code : int {
  misc = -1,
  type = -3,
  wallet = -4,
  address = -5,  // also for keys, and whatever is not found
  funds = -6,
  parameter = -8,
  label = -11,
  database = -20,
  decoding = -22,
  node_exists = -23,
  node_not_added = -24,
  verify = -25,
  rejected = -26,
  in_chain = -27,
  not_connected = -29,
  wallet_missing = -18,
  wallet_unnamed = -19,
  wallet_loaded = -35,
  wallet_exists = -36,
  request = -32600,
  method = -32601,
  internal = -32603,
  parse = -32700,
};

struct RpcError {
  Code code = Code::misc;
  std::string message;

  RpcError(Code which, std::string text) : code(which), message(std::move(text)) {}
  RpcError(const Error& error);  // so that TRY passes it on
};

template <class T>
using Outcome = std::expected<T, RpcError>;

template <class... Args>
std::unexpected<RpcError> refuse(Code code, fmt::format_string<Args...> format, Args&&... args) {
  return std::unexpected(RpcError(code, fmt::format(format, std::forward<Args>(args)...)));
}

/// By their places. The errors name the place, counted from 1, as people do.
class Params {
 public:
  explicit Params(boost::json::array values) : values_(std::move(values)) {}

  /// nullptr where it was left out, or is null.
  const Json* find(size_t place) const;
  size_t count() const { return values_.size(); }

  Outcome<std::string> text(size_t place) const;
  Outcome<std::string> text_or(size_t place, std::string otherwise) const;
  Outcome<int64_t> number(size_t place) const;
  Outcome<int64_t> number_or(size_t place, int64_t otherwise) const;
  /// Also 0 and 1.
  Outcome<bool> flag_or(size_t place, bool otherwise) const;
  Outcome<Hash> id(size_t place) const;
  /// Also one without inputs, unless `form` says which it is.
  Outcome<Transaction> transaction(size_t place, std::optional<Witnesses> form = {}) const;
  /// By the flag "iswitness".
  Outcome<std::optional<Witnesses>> form(size_t place) const;
  /// Refuses true, for a flag that asks for what is absent.
  Outcome<bool> unset(size_t place, std::string_view what) const;
  Outcome<Bytes> script(size_t place) const;  // of an address
  Outcome<const boost::json::array*> array(size_t place) const;
  /// How much a call says: 0, 1, 2…, where false and true mean 0 and 1.
  Outcome<int64_t> verbosity(size_t place, int64_t otherwise) const;

 private:
  std::unexpected<RpcError> wrong(size_t place, std::string_view expected) const;

  boost::json::array values_;
};

/// The members of an object of options, which outlives this.
class Options {
 public:
  /// `json` may be null. Errors: a member has none of these names.
  static Outcome<Options> parse(const Json* json, std::initializer_list<std::string_view> names);

  /// nullptr where it was left out, or is null.
  const Json* find(std::string_view name) const;
  Outcome<bool> flag_or(std::string_view name, bool otherwise) const;
  Outcome<int64_t> number_or(std::string_view name, int64_t otherwise) const;
  Outcome<std::string> text_or(std::string_view name, std::string otherwise) const;

 private:
  const boost::json::object* members_ = nullptr;
};

/// In satoshis, from a number or a text of bitcoins.
Outcome<int64_t> parse_amount(const Json& value);
Outcome<Hash> parse_id(std::string_view text);
/// Satoshis as bitcoins.
Json amount(int64_t satoshis);
Json id_json(const Hash& id);
Json hex_json(BytesView bytes);
/// Amounts with eight decimals, as Bitcoin's clients expect them.
std::string to_text(const Json& value);

struct Call {
  BitcoinNode& node;
  const Publisher& publisher;
  Wallets& wallets;
  Random& random;
  std::optional<std::string> wallet_name;  // of the path /wallet/NAME
  Params params;

  Blockchain& chain() const { return node.chain(); }
  /// The one of the path, or the only one.
  Outcome<Wallet*> wallet() const;
};

struct Method {
  std::string_view name;
  /// By place, with spaces between them; those that end in ? may be left out, and | stands between names for the same.
  std::string_view parameters;
  /// One of both.
  Outcome<Json> (*run)(const Call& call) = nullptr;
  Task<Outcome<Json>> (*run_long)(const Call& call) = nullptr;
  /// Its answer waits until what it did is on disk.
  bool changes = false;
};

// The methods by what they are about, each in a source of its own.
std::span<const Method> chain_methods();
std::span<const Method> pool_methods();
std::span<const Method> transaction_methods();
std::span<const Method> mining_methods();
std::span<const Method> network_methods();
std::span<const Method> key_methods();
std::span<const Method> psbt_methods();
std::span<const Method> statistics_methods();
std::span<const Method> proof_methods();
// Before these, the wallet reads what is new in the chain.
std::span<const Method> wallet_methods();
std::span<const Method> wallet_key_methods();
std::span<const Method> wallet_psbt_methods();
std::span<const Method> history_methods();
std::span<const Method> label_methods();
std::span<const Method> payment_methods();

}  // namespace asterism::bitcoin::rpc
