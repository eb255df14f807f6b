#include "ledger/bitcoin/descriptor.h"

#include "ledger/bitcoin/address.h"
#include "ledger/bitcoin/output_form.h"
#include "ledger/bitcoin/signature.h"

namespace asterism::bitcoin {
namespace {

constexpr size_t checksum_size = 8;

std::unexpected<Error> bad_descriptor(std::string_view what) { return fail(ErrorCode::invalid_argument, "{}", what); }

uint64_t next_checksum(uint64_t value, uint64_t digit) {
  constexpr uint64_t generator[] = {0xf5dee51989, 0xa9fdca3312, 0x1bab10e32d, 0x3706b1677a, 0x644d626ffd};
  const uint64_t top = value >> 35;
  value = (value & 0x7ffffffff) << 5 ^ digit;
  for (size_t i = 0; i < std::size(generator); ++i) value ^= (top >> i & 1) != 0 ? generator[i] : 0;
  return value;
}

/// What is between the brackets of "name(…)".
std::optional<std::string_view> content_of(std::string_view text, std::string_view name) {
  if (!text.starts_with(name) || !text.ends_with(')')) return std::nullopt;
  text.remove_prefix(name.size());
  if (!text.starts_with('(')) return std::nullopt;
  return text.substr(1, text.size() - 2);
}

/// A compressed public key, which may come with how it was derived: [fingerprint/path]key.
Result<Bytes> parse_key(std::string_view text, std::optional<Hash>& private_key) {
  if (text.starts_with('[')) text.remove_prefix(std::min(text.find(']'), text.size() - 1) + 1);
  Bytes key;
  if (text.size() == 66 && from_hex(text, key)) return key;
  const auto parsed = parse_private_key(text);
  if (!parsed) return fail(ErrorCode::invalid_argument, "key '{}' is not valid", text);
  private_key = *parsed;
  const auto public_key = compressed_public_key(*parsed);
  return public_key ? Result<Bytes>(*public_key) : bad_descriptor("this is no private key");
}

Result<std::vector<Bytes>> scripts_of(std::string_view text, std::optional<Hash>& private_key) {
  using Scripts = std::vector<Bytes>;
  if (const auto address = content_of(text, "addr")) {
    TRY(Bytes script, script_of(*address));
    return Scripts{std::move(script)};
  }
  if (const auto hex = content_of(text, "raw")) {
    Bytes script;
    return from_hex(*hex, script) ? Result<Scripts>(Scripts{std::move(script)})
                                  : bad_descriptor("Raw script is not hex");
  }
  for (const std::string_view name : {"pk", "pkh", "wpkh", "sh(wpkh", "tr", "combo"}) {
    auto content = content_of(text, name);
    if (!content) continue;
    const bool is_nested = name.contains('(');
    if (is_nested && !content->ends_with(')')) return bad_descriptor("brackets do not match");
    if (is_nested) content->remove_suffix(1);
    TRY(const Bytes key, parse_key(*content, private_key));
    const Hash160 key_hash = hash160(key);
    const Bytes witness = pay_to_witness(0, key_hash.view());
    const Bytes nested = pay_to_script_hash(hash160(witness));
    if (name == "pk") return Scripts{pay_to_key(key)};
    if (name == "pkh") return Scripts{pay_to_key_hash(key_hash)};
    if (name == "wpkh") return Scripts{witness};
    if (is_nested) return Scripts{nested};
    if (name == "combo") return Scripts{pay_to_key(key), pay_to_key_hash(key_hash), witness, nested};
    const auto output_key = taproot_output_key(from_bytes<Hash>(BytesView(key).substr(1)), std::nullopt);
    return output_key ? Result<Scripts>(Scripts{pay_to_witness(1, output_key->x.view())})
                      : bad_descriptor("this is no public key");
  }
  return fail(ErrorCode::invalid_argument, "'{}' is not a valid descriptor function here",
              text.substr(0, text.find('(')));
}

}  // namespace

std::string descriptor_checksum(std::string_view text) {
  constexpr std::string_view characters =
      "0123456789()[],'/*abcdefgh@:$%{}IJKLMNOPQRSTUVWXYZ&+-.;<=>?!^_|~ijklmnopqrstuvwxyzABCDEFGH`#\"\\ ";
  constexpr std::string_view digits = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
  uint64_t value = 1, group = 0;
  size_t in_group = 0;
  for (const char c : text) {
    const size_t place = characters.find(c);
    if (place == characters.npos) return {};
    value = next_checksum(value, place & 31);
    group = group * 3 + (place >> 5);
    if (++in_group < 3) continue;
    value = next_checksum(value, group);
    group = in_group = 0;
  }
  if (in_group > 0) value = next_checksum(value, group);
  for (size_t i = 0; i < checksum_size; ++i) value = next_checksum(value, 0);
  value ^= 1;
  std::string checksum;
  for (size_t i = 0; i < checksum_size; ++i) checksum.push_back(digits[value >> 5 * (checksum_size - 1 - i) & 31]);
  return checksum;
}

std::string with_checksum(const std::string& text) { return text + "#" + descriptor_checksum(text); }

Result<Descriptor> parse_descriptor(std::string_view text, bool needs_checksum) {
  const size_t mark = text.find('#');
  const std::string_view body = text.substr(0, mark);
  if (mark == text.npos && needs_checksum) return bad_descriptor("Missing checksum");
  if (mark != text.npos && text.substr(mark + 1) != descriptor_checksum(body)) {
    return fail(ErrorCode::invalid_argument, "Provided checksum '{}' does not match computed checksum '{}'",
                text.substr(mark + 1), descriptor_checksum(body));
  }
  Descriptor descriptor{.text = std::string(body), .scripts = {}};
  TRY(descriptor.scripts, scripts_of(body, descriptor.private_key));
  return descriptor;
}

std::string describe(BytesView script) {
  const auto address = address_of(script);
  return with_checksum(address ? "addr(" + *address + ")" : "raw(" + to_hex(script) + ")");
}

}  // namespace asterism::bitcoin
