#include "services/ledgers/bitcoin/address.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/radix.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin {
namespace {

// What comes before the bytes of a Base58 text in regtest.
constexpr char key_hash_mark = 0x6f, script_hash_mark = static_cast<char>(0xc4),
               private_key_mark = static_cast<char>(0xef);
constexpr std::string_view human_part = "bcrt";

constexpr std::string_view bech32_digits = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
constexpr size_t text_max = 100;
constexpr size_t base58_checksum_bytes = 4, bech32_checksum = 6;
constexpr uint32_t bech32_constant = 1, bech32m_constant = 0x2bc830a3;

std::string encode_base58(Bytes bytes) {
  bytes += hash256(bytes).view().substr(0, base58_checksum_bytes);
  return spell_digits(change_radix(bytes, 256, 58), base58_digits);
}

/// Without the checksum, which is right.
std::optional<Bytes> decode_base58(std::string_view text) {
  const std::optional<Bytes> digits = read_digits(text, base58_digits);
  if (!digits) return std::nullopt;
  Bytes bytes = change_radix(*digits, 58, 256);
  if (bytes.size() <= base58_checksum_bytes) return std::nullopt;
  const Bytes checksum = bytes.substr(bytes.size() - base58_checksum_bytes);
  bytes.resize(bytes.size() - base58_checksum_bytes);
  if (checksum != hash256(bytes).view().substr(0, base58_checksum_bytes)) return std::nullopt;
  return bytes;
}

/// The checksum of the human part and these digits of 32, as BIP 173 has it.
uint32_t remainder(BytesView digits) {
  constexpr uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
  Bytes all;
  for (const char c : human_part) all.push_back(static_cast<char>(c >> 5));
  all.push_back('\0');
  for (const char c : human_part) all.push_back(static_cast<char>(c & 31));
  all += digits;
  uint32_t value = 1;
  for (const char digit : all) {
    const uint32_t top = value >> 25;
    value = (value & 0x1ffffff) << 5 ^ static_cast<uint8_t>(digit);
    for (size_t i = 0; i < std::size(generator); ++i) value ^= (top >> i & 1) != 0 ? generator[i] : 0;
  }
  return value;
}

/// Groups of bits into groups of another size; leftover bits are padded with zeros, or must be such padding.
std::optional<Bytes> regroup(BytesView groups, unsigned from, unsigned to, bool pad) {
  Bytes result;
  uint32_t bits = 0;
  unsigned count = 0;
  for (const char group : groups) {
    bits = bits << from | static_cast<uint8_t>(group);
    for (count += from; count >= to;) {
      count -= to;
      result.push_back(static_cast<char>(bits >> count & ((1u << to) - 1)));
    }
    bits &= (1u << count) - 1;
  }
  if (pad && count > 0) result.push_back(static_cast<char>(bits << (to - count) & ((1u << to) - 1)));
  if (!pad && (count >= from || bits != 0)) return std::nullopt;
  return result;
}

std::string encode_bech32(uint8_t version, BytesView program) {
  Bytes digits(1, static_cast<char>(version));
  digits += *regroup(program, 8, 5, true);
  const uint32_t checksum =
      remainder(digits + Bytes(bech32_checksum, '\0')) ^ (version == 0 ? bech32_constant : bech32m_constant);
  for (size_t i = 0; i < bech32_checksum; ++i) {
    digits.push_back(static_cast<char>(checksum >> 5 * (bech32_checksum - 1 - i) & 31));
  }
  std::string text = std::string(human_part) + "1";
  for (const char digit : digits) text.push_back(bech32_digits[static_cast<uint8_t>(digit)]);
  return text;
}

std::optional<Bytes> decode_bech32(std::string_view text) {
  const std::string lower = folded(text);
  const bool is_mixed = lower != text && std::ranges::any_of(text, [](char c) { return c >= 'a' && c <= 'z'; });
  const size_t begin = human_part.size() + 1;
  if (is_mixed || !lower.starts_with(std::string(human_part) + "1") || lower.size() <= begin + bech32_checksum) {
    return std::nullopt;
  }
  Bytes digits;
  for (const char c : lower.substr(begin)) {
    const size_t digit = bech32_digits.find(c);
    if (digit == bech32_digits.npos) return std::nullopt;
    digits.push_back(static_cast<char>(digit));
  }
  const auto version = static_cast<uint8_t>(digits[0]);
  if (version > 16 || remainder(digits) != (version == 0 ? bech32_constant : bech32m_constant)) return std::nullopt;
  const auto program = regroup(BytesView(digits).substr(1, digits.size() - 1 - bech32_checksum), 5, 8, false);
  if (!program || program->size() < 2 || program->size() > 40) return std::nullopt;
  if (version == 0 && program->size() != sizeof(Hash160) && program->size() != sizeof(Hash)) return std::nullopt;
  return pay_to_witness(version, *program);
}

}  // namespace

std::optional<std::string> address_of(BytesView script) {
  const OutputForm form = parse_output(script);
  switch (form.type) {
    case OutputType::pubkeyhash:
      return encode_base58(key_hash_mark + form.data[0]);
    case OutputType::scripthash:
      return encode_base58(script_hash_mark + form.data[0]);
    case OutputType::witness_v0_keyhash:
    case OutputType::witness_v0_scripthash:
    case OutputType::witness_v1_taproot:
    case OutputType::witness_unknown:
      return encode_bech32(form.witness_version, form.data[0]);
    default:
      return std::nullopt;
  }
}

Result<Bytes> script_of(std::string_view address) {
  if (address.size() <= text_max) {
    if (auto script = decode_bech32(address)) return std::move(*script);
    const auto bytes = decode_base58(address);
    if (bytes && bytes->size() == 1 + sizeof(Hash160)) {
      const auto hash = from_bytes<Hash160>(BytesView(*bytes).substr(1));
      if ((*bytes)[0] == key_hash_mark) return pay_to_key_hash(hash);
      if ((*bytes)[0] == script_hash_mark) return pay_to_script_hash(hash);
    }
  }
  return fail(ErrorCode::invalid_argument, "Invalid address: {} is none of regtest, which begin with bcrt1, m, n or 2",
              ledgers::shown(address));
}

std::string format_private_key(const Hash& key) { return encode_base58(private_key_mark + Bytes(key.view()) + '\1'); }

Result<Hash> parse_private_key(std::string_view text) {
  const auto bytes = text.size() <= text_max ? decode_base58(text) : std::nullopt;
  if (!bytes || bytes->size() != 2 + sizeof(Hash) || (*bytes)[0] != private_key_mark || bytes->back() != '\1') {
    return fail(ErrorCode::invalid_argument, "Invalid private key encoding");
  }
  return from_bytes<Hash>(BytesView(*bytes).substr(1, sizeof(Hash)));
}

std::optional<ParsedExtendedKey> parse_extended_key(std::string_view text) {
  constexpr BytesView public_mark = "\x04\x35\x87\xcf", private_mark = "\x04\x35\x83\x94";
  constexpr size_t text_size = 111, code_at = 13, key_at = 45, size = 78;  // depth, parent and number precede the code
  const auto bytes = text.size() == text_size ? decode_base58(text) : std::nullopt;
  if (!bytes || bytes->size() != size) return std::nullopt;
  const Hash code = from_bytes<Hash>(BytesView(*bytes).substr(code_at));
  const Bytes key = bytes->substr(key_at);
  std::optional<ledgers::ExtendedKey> parsed;
  if (bytes->starts_with(public_mark) && is_public_key(key)) parsed = ledgers::ExtendedKey{code, key};
  if (bytes->starts_with(private_mark) && key[0] == 0)
    parsed = ledgers::ExtendedKey::of_private(from_bytes<Hash>(BytesView(key).substr(1)), code);
  if (!parsed) return std::nullopt;
  const Bytes middle = bytes->substr(public_mark.size(), key_at - public_mark.size());
  return ParsedExtendedKey{*parsed, encode_base58(Bytes(public_mark) + middle + parsed->public_key)};
}

}  // namespace asterism::bitcoin
