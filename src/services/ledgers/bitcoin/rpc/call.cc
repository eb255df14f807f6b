#include "services/ledgers/bitcoin/rpc/call.h"

#include <cmath>

#include "engine/base/parse_as.h"
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin::rpc {
namespace {

constexpr int decimals = 8;

Code code_of(const Error& error) {
  switch (error.code) {
    case ErrorCode::invalid_argument:
    case ErrorCode::not_found:
      return Code::address;
    case ErrorCode::corrupt:
    case ErrorCode::io:
    case ErrorCode::no_space:
      return Code::database;
    default:
      return Code::misc;
  }
}

/// Whole satoshis, as far as a double can tell; so difficulties and the like are none.
std::optional<int64_t> as_satoshis(double value) {
  const double scaled = value * coin;
  if (!(std::abs(scaled) < 1e17)) return std::nullopt;
  const double whole = std::round(scaled);
  return std::abs(scaled - whole) < (std::abs(scaled) < 1e12 ? 1e-3 : 1.0) ? std::optional(static_cast<int64_t>(whole))
                                                                           : std::nullopt;
}

std::string format_number(double value) {
  const auto satoshis = as_satoshis(value);
  if (!satoshis) return fmt::format("{:.16g}", value);
  const int64_t positive = std::abs(*satoshis);
  return fmt::format("{}{}.{:08}", *satoshis < 0 ? "-" : "", positive / coin, positive % coin);
}

/// Stops behind `bytes_wanted`.
void write(std::string& out, const Json& value, size_t bytes_wanted) {
  if (const auto* number = value.if_double()) {
    out += format_number(*number);
  } else if (const auto* array = value.if_array()) {
    out += '[';
    for (const Json& item : *array) {
      if (out.size() > bytes_wanted) return;
      if (&item != array->data()) out += ',';
      write(out, item, bytes_wanted);
    }
    out += ']';
  } else if (const auto* object = value.if_object()) {
    out += '{';
    for (const auto& member : *object) {
      if (out.size() > bytes_wanted) return;
      if (out.back() != '{') out += ',';
      out += boost::json::serialize(member.key());
      out += ':';
      write(out, member.value(), bytes_wanted);
    }
    out += '}';
  } else {
    out += boost::json::serialize(value);
  }
}

}  // namespace

RpcError::RpcError(const Error& error) : code(code_of(error)), message(error.message) {}

std::string to_text(const Json& value) {
  std::string text;
  write(text, value, SIZE_MAX);
  return text;
}

const Json* Params::find(size_t place) const {
  return place < values_.size() && !values_[place].is_null() ? &values_[place] : nullptr;
}

std::unexpected<RpcError> Params::wrong(size_t place, std::string_view expected) const {
  if (find(place) == nullptr) return refuse(Code::misc, "parameter {} is missing, which is {}", place + 1, expected);
  std::string beginning;
  write(beginning, values_[place], ledgers::shown_bytes_max);
  return refuse(Code::type, "Wrong type passed: parameter {} is {}, and not {}", place + 1, expected,
                ledgers::shown(beginning));
}

Outcome<std::string> Params::text(size_t place) const {
  const Json* value = find(place);
  if (value == nullptr || !value->is_string()) return wrong(place, "a string");
  return std::string(value->get_string());
}

Outcome<std::string> Params::text_or(size_t place, std::string otherwise) const {
  return find(place) == nullptr ? Outcome<std::string>(std::move(otherwise)) : text(place);
}

Outcome<int64_t> Params::number(size_t place) const {
  const Json* value = find(place);
  if (value == nullptr || !value->is_number()) return wrong(place, "a number");
  boost::system::error_code error;
  const auto number = value->to_number<int64_t>(error);
  return error ? Outcome<int64_t>(wrong(place, "a whole number")) : number;
}

Outcome<int64_t> Params::number_or(size_t place, int64_t otherwise) const {
  return find(place) == nullptr ? Outcome<int64_t>(otherwise) : number(place);
}

Outcome<bool> Params::flag_or(size_t place, bool otherwise) const {
  const Json* value = find(place);
  if (value == nullptr) return otherwise;
  if (value->is_bool()) return value->get_bool();
  if (value->is_number()) return value->to_number<double>() != 0;
  return wrong(place, "true or false");
}

Outcome<Hash> Params::id(size_t place) const {
  TRY(const std::string given, text(place));
  return parse_id(given);
}

Outcome<std::optional<Witnesses>> Params::form(size_t place) const {
  if (find(place) == nullptr) return std::nullopt;
  TRY(const bool is_witness, flag_or(place, true));
  return is_witness ? Witnesses::with : Witnesses::without;
}

Outcome<bool> Params::unset(size_t place, std::string_view what) const {
  TRY(const bool is_set, flag_or(place, false));
  if (is_set) return refuse(Code::parameter, "{} is not supported", what);
  return false;
}

Outcome<Transaction> Params::transaction(size_t place, std::optional<Witnesses> form) const {
  TRY(const std::string hex, text(place));
  Bytes bytes;
  if (!from_hex(hex, bytes)) bytes.clear();
  auto decoded = decode_transaction(bytes, form.value_or(Witnesses::with));
  if (!decoded && !form) decoded = decode_transaction(bytes, Witnesses::without);
  if (!decoded) return refuse(Code::decoding, "TX decode failed. Make sure the tx has at least one input.");
  return std::move(*decoded);
}

Outcome<Bytes> Params::script(size_t place) const {
  TRY(const std::string address, text(place));
  TRY(Bytes script, script_of(address));
  return script;
}

Outcome<const boost::json::array*> Params::array(size_t place) const {
  const Json* value = find(place);
  if (value == nullptr || !value->is_array()) return wrong(place, "an array");
  return &value->get_array();
}

Outcome<int64_t> Params::verbosity(size_t place, int64_t otherwise) const {
  const Json* value = find(place);
  if (value != nullptr && value->is_bool()) return value->get_bool() ? 1 : 0;
  return number_or(place, otherwise);
}

Outcome<Options> Options::parse(const Json* json, std::initializer_list<std::string_view> names) {
  Options options;
  if (json == nullptr) return options;
  options.members_ = json->if_object();
  if (options.members_ == nullptr)
    return refuse(Code::type, "Expected an object, and not {}", ledgers::shown(to_text(*json)));
  for (const auto& member : *options.members_) {
    const std::string_view name = member.key();
    if (!member.value().is_null() && std::ranges::find(names, name) == names.end())
      return refuse(Code::type, "Unexpected key {}", ledgers::shown(name));
  }
  return options;
}

const Json* Options::find(std::string_view name) const {
  const Json* value = members_ != nullptr ? members_->if_contains(name) : nullptr;
  return value != nullptr && !value->is_null() ? value : nullptr;
}

Outcome<bool> Options::flag_or(std::string_view name, bool otherwise) const {
  const Json* value = find(name);
  if (value != nullptr && !value->is_bool()) return refuse(Code::type, "{} must be true or false", name);
  return value != nullptr ? value->get_bool() : otherwise;
}

Outcome<int64_t> Options::number_or(std::string_view name, int64_t otherwise) const {
  const Json* value = find(name);
  if (value != nullptr && !value->is_int64()) return refuse(Code::type, "{} must be a whole number", name);
  return value != nullptr ? value->get_int64() : otherwise;
}

Outcome<std::string> Options::text_or(std::string_view name, std::string otherwise) const {
  const Json* value = find(name);
  if (value != nullptr && !value->is_string()) return refuse(Code::type, "{} must be a string", name);
  return value != nullptr ? std::string(value->get_string()) : std::move(otherwise);
}

Outcome<int64_t> parse_amount(const Json& value) {
  double number = 0;
  if (const auto* text = value.if_string()) {
    const auto parsed = parse_as<double>(*text);
    if (!parsed) return refuse(Code::type, "Invalid amount");
    number = *parsed;
  } else if (value.is_number()) {
    number = value.to_number<double>();
  } else {
    return refuse(Code::type, "Amount is not a number or string");
  }
  const auto satoshis = as_satoshis(number);
  if (!satoshis) return refuse(Code::type, "Invalid amount: it has more than {} decimals", decimals);
  if (*satoshis < 0 || *satoshis > value_max) return refuse(Code::type, "Amount out of range");
  return *satoshis;
}

Outcome<Hash> parse_id(std::string_view text) {
  Bytes bytes;
  if (text.size() != 2 * sizeof(Hash)) {
    return refuse(Code::parameter, "a hash must be of length {} (not {}, for '{}')", 2 * sizeof(Hash), text.size(),
                  ledgers::shown(text));
  }
  if (!from_hex(text, bytes)) return refuse(Code::parameter, "a hash must be hexadecimal string (not '{}')", text);
  std::ranges::reverse(bytes);
  return from_bytes<Hash>(bytes);
}

Json amount(int64_t satoshis) { return static_cast<double>(satoshis) / coin; }
Json id_json(const Hash& id) { return Json(id_to_text(id)); }
Json hex_json(BytesView bytes) { return Json(to_hex(bytes)); }

Outcome<Wallet*> Call::wallet() const {
  const auto& loaded = wallets.loaded();
  if (wallet_name) {
    const auto found = loaded.find(*wallet_name);
    if (found != loaded.end()) return found->second.get();
    return refuse(Code::wallet_missing, "Requested wallet does not exist or is not loaded");
  }
  if (loaded.size() == 1) return loaded.begin()->second.get();
  if (!loaded.empty()) {
    return refuse(Code::wallet_unnamed,
                  "Wallet file not specified (must request wallet RPC through /wallet/<filename> uri-path).");
  }
  return refuse(Code::wallet_missing,
                "No wallet is loaded. Load a wallet using loadwallet or create a new one with createwallet. (Note: A "
                "default wallet is no longer automatically created)");
}

}  // namespace asterism::bitcoin::rpc
