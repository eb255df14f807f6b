#include "services/ledgers/ethereum/abi.h"

#include "services/ledgers/evm/keccak.h"
#include "services/ledgers/evm/solidity.h"

namespace asterism::ledgers {
namespace {

constexpr size_t word_bytes = 32;

bool is_dynamic(std::string_view type) { return type == "string" || type == "bytes"; }

/// The types between the first parentheses of a text, which is cut behind them.
Result<std::vector<std::string>> take_types(std::string_view& text) {
  const size_t open = text.find('('), close = text.find(')');
  if (open == text.npos || close == text.npos || close < open)
    return fail(ErrorCode::invalid_argument, "'{}' is no signature: write transfer(address,uint256)", text);
  std::string_view list = text.substr(open + 1, close - open - 1);
  text.remove_prefix(close + 1);
  std::vector<std::string> types;
  while (!list.empty()) {
    const size_t comma = std::min(list.find(','), list.size());
    types.emplace_back(list.substr(0, comma));
    list.remove_prefix(std::min(comma + 1, list.size()));
    if (types.back().contains('[') || types.back().contains('('))
      return fail(ErrorCode::unsupported, "arrays and tuples are not supported here");
  }
  return types;
}

Result<Bytes> encode_value(const std::string& type, const std::string& text) {
  const auto refuse = [&] { return fail(ErrorCode::invalid_argument, "'{}' is no {}", text, type); };
  if (type == "string") return text;
  if (type == "bool") {
    if (text != "true" && text != "false") return refuse();
    return Bytes(to_hash(text == "true" ? 1 : 0).view());
  }
  if (abi_size(type, "uint") != 0 || abi_size(type, "int") != 0) {
    const bool negative = text.starts_with('-') && type.starts_with("int");
    const auto value = parse_uint256(std::string_view(text).substr(negative ? 1 : 0));
    if (!value) return refuse();
    return Bytes(to_hash(negative ? -*value : *value).view());
  }
  Bytes bytes;
  if (!text.starts_with("0x") || !from_hex(std::string_view(text).substr(2), bytes)) return refuse();
  if (type == "bytes") return bytes;
  if (type == "address" && bytes.size() == sizeof(Address::bytes)) return bytes.insert(0, 12, '\0');
  if (const size_t size = abi_size(type, "bytes"); size == 0 || size > word_bytes || bytes.size() != size)
    return refuse();
  bytes.resize(word_bytes);
  return bytes;
}

}  // namespace

Result<Bytes> encode_call(std::string_view signature, const std::vector<std::string>& arguments) {
  std::string_view rest = signature;
  TRY(const std::vector<std::string> types, take_types(rest));
  if (types.size() != arguments.size())
    return fail(ErrorCode::invalid_argument, "{} takes {} arguments, not {}", signature, types.size(),
                arguments.size());
  Bytes fixed, behind;
  for (size_t i = 0; i < types.size(); ++i) {
    TRY(const Bytes value, encode_value(types[i], arguments[i]));
    if (!is_dynamic(types[i])) {
      fixed += value;
      continue;
    }
    fixed += to_hash(word_bytes * types.size() + behind.size()).view();
    behind += to_hash(value.size()).view();
    behind += value;
    behind.resize((behind.size() + word_bytes - 1) / word_bytes * word_bytes);
  }
  const std::string_view function = signature.substr(0, signature.size() - rest.size());
  const Bytes selector =
      function.starts_with("constructor(") ? Bytes{} : Bytes(keccak256(function).view().substr(0, 4));
  return selector + fixed + behind;
}

Result<std::vector<std::string>> decode_results(std::string_view signature, BytesView output) {
  TRY(std::ignore, take_types(signature));
  std::vector<std::string> results;
  if (signature.empty()) return results;
  TRY(const std::vector<std::string> types, take_types(signature));
  for (size_t i = 0; i < types.size(); ++i) {
    const std::optional<std::string> text = abi_text(output, i, types[i]);
    if (!text) return fail(ErrorCode::invalid_argument, "the contract returned something else: 0x{}", to_hex(output));
    results.push_back(*text);
  }
  return results;
}

}  // namespace asterism::ledgers
