#include "services/ledgers/evm/solidity.h"

#include <unordered_map>
#include <vector>

#include "engine/base/utf8.h"
#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {
namespace {

constexpr size_t selector_bytes = 4;

uint32_t selector_of(const std::string& signature) {
  return load_big_endian<uint32_t>(keccak256(signature).view().data());
}

/// Arguments as the contract ABI encodes them: a word for each, which for bytes and strings says where they lie.
class Arguments {
 public:
  explicit Arguments(BytesView encoded) : encoded_(encoded) {}

  std::optional<uint256> word(uint64_t offset) const {
    if (encoded_.size() < 32 || offset > encoded_.size() - 32) return std::nullopt;
    return load_uint256(encoded_.data() + offset);
  }
  std::optional<BytesView> bytes(uint64_t offset) const {
    const auto place = word(offset);
    const auto size = place ? word(place->saturated()) : std::nullopt;
    if (!size || size->saturated() > encoded_.size() - 32 - place->limbs[0]) return std::nullopt;
    return encoded_.substr(place->limbs[0] + 32, size->limbs[0]);
  }

 private:
  BytesView encoded_;
};

const char* meaning_of_panic(uint64_t code) {
  switch (code) {
    case 0x01:
      return "assert(false)";
    case 0x11:
      return "arithmetic underflow or overflow";
    case 0x12:
      return "division or modulo by zero";
    case 0x21:
      return "enum overflow";
    case 0x22:
      return "invalid encoded storage byte array accessed";
    case 0x31:
      return "out-of-bounds array access; popping on an empty array";
    case 0x32:
      return "out-of-bounds access of an array or bytesN";
    case 0x41:
      return "out of memory";
    case 0x51:
      return "uninitialized function";
    default:
      return "generic panic";
  }
}

using Types = std::vector<std::string>;

/// The overloads of log: up to four arguments of four types, and one of some others.
std::unordered_map<uint32_t, Types> make_overloads() {
  std::unordered_map<uint32_t, Types> overloads;
  const auto add = [&](const Types& types) {
    std::string signature = "log(";
    for (const std::string& type : types) signature += (signature.back() == '(' ? "" : ",") + type;
    overloads.emplace(selector_of(signature + ")"), types);
  };
  std::vector<Types> shorter = {{}};
  add({});
  for (int count = 1; count <= 4; ++count) {
    std::vector<Types> longer;
    for (const Types& types : shorter) {
      for (const char* type : {"uint256", "string", "bool", "address"}) {
        longer.push_back(types);
        longer.back().emplace_back(type);
        add(longer.back());
      }
    }
    shorter = std::move(longer);
  }
  add({"int256"});
  add({"bytes"});
  for (int size = 1; size <= 32; ++size) add({"bytes" + std::to_string(size)});
  return overloads;
}

/// A first text may name places for those that follow: %s, %d, %i and %o. The rest comes after it.
std::string join(const std::vector<std::string>& texts, bool first_is_format) {
  if (texts.empty()) return "";
  size_t next = 1;
  std::string line;
  const std::string& format = texts[0];
  for (size_t i = 0; i < format.size(); ++i) {
    const bool place = first_is_format && format[i] == '%' && i + 1 < format.size();
    if (place && format[i + 1] == '%') {
      line += format[i++];
    } else if (place && next < texts.size() && std::string_view("sdio").contains(format[i + 1])) {
      line += texts[next++];
      ++i;
    } else {
      line += format[i];
    }
  }
  for (; next < texts.size(); ++next) line += " " + texts[next];
  return line;
}

}  // namespace

size_t abi_size(std::string_view type, std::string_view name) {
  if (!type.starts_with(name)) return 0;
  return parse_uint256(type.substr(name.size())).value_or(0).saturated();
}

std::optional<std::string> abi_text(BytesView encoded, size_t index, std::string_view type) {
  const Arguments arguments(encoded);
  const uint64_t offset = 32 * index;
  if (type == "string" || type == "bytes") {
    const auto bytes = arguments.bytes(offset);
    if (!bytes) return std::nullopt;
    return type == "string" ? std::string(*bytes) : "0x" + to_hex(*bytes);
  }
  const auto word = arguments.word(offset);
  if (!word) return std::nullopt;
  if (type == "bool") return *word ? "true" : "false";
  if (type == "address") return to_checksummed(to_address(*word));
  if (type.starts_with("int") && word->is_negative()) return "-" + to_decimal(-*word);
  if (type.starts_with("bytes")) return "0x" + to_hex(to_hash(*word).view().substr(0, abi_size(type, "bytes")));
  return to_decimal(*word);
}

std::optional<std::string> revert_reason(BytesView output) {
  if (output.size() < selector_bytes) return std::nullopt;
  const auto selector = load_big_endian<uint32_t>(output.data());
  const Arguments arguments(output.substr(selector_bytes));
  static const uint32_t error = selector_of("Error(string)"), panic = selector_of("Panic(uint256)");
  if (selector == error) {
    const auto message = arguments.bytes(0);
    return message ? std::optional<std::string>(to_utf8(*message)) : std::nullopt;
  }
  const auto code = selector == panic ? arguments.word(0) : std::nullopt;
  return code ? std::optional<std::string>(meaning_of_panic(code->saturated())) : std::nullopt;
}

std::optional<std::string> console_line(BytesView input) {
  static const std::unordered_map<uint32_t, Types> overloads = make_overloads();
  if (input.size() < selector_bytes) return std::nullopt;
  const auto found = overloads.find(load_big_endian<uint32_t>(input.data()));
  if (found == overloads.end()) return std::nullopt;
  const Types& types = found->second;
  std::vector<std::string> texts;
  for (size_t i = 0; i < types.size(); ++i) {
    const auto text = abi_text(input.substr(selector_bytes), i, types[i]);
    if (!text) return std::nullopt;
    texts.push_back(*text);
  }
  return join(texts, !types.empty() && types[0] == "string");
}

std::string to_checksummed(const Address& address) {
  std::string digits = to_hex(address.view());
  const std::string hash = to_hex(keccak256(digits).view());
  for (size_t i = 0; i < digits.size(); ++i) {
    if (digits[i] >= 'a' && hash[i] >= '8') digits[i] = static_cast<char>(digits[i] - 'a' + 'A');
  }
  return "0x" + digits;
}

}  // namespace asterism::ledgers
