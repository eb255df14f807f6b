#include "services/ledgers/bitcoin/descriptor.h"

#include <algorithm>
#include <charconv>
#include <ranges>

#include "engine/base/parse_as.h"
#include "services/ledgers/bitcoin/address.h"
#include "services/ledgers/bitcoin/output_form.h"
#include "services/ledgers/bitcoin/script.h"
#include "services/ledgers/bitcoin/signature.h"
#include "services/ledgers/shown.h"

namespace asterism::bitcoin {
namespace {

constexpr size_t checksum_size = 8;
constexpr size_t fingerprint_bytes = 4, path_steps_max = 32;
constexpr size_t described_keys_max = 16, script_hash_keys_max = 15;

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

/// Such as "/84h/0'/1".
Result<std::vector<uint32_t>> parse_path(std::string_view text) {
  std::vector<uint32_t> path;
  for (const auto part : std::views::split(text, '/') | std::views::drop(1)) {
    std::string_view step(part);
    const bool is_hardened = step.ends_with('h') || step.ends_with('\'');
    if (is_hardened) step.remove_suffix(1);
    const auto number = parse_as<uint32_t>(step);
    if (!number || *number >= ledgers::hardened)
      return fail(ErrorCode::invalid_argument, "Key path value '{}' is not a valid uint32", ledgers::shown(step));
    if (path.size() == path_steps_max)
      return fail(ErrorCode::invalid_argument, "a key path has at most {} steps", path_steps_max);
    path.push_back(*number | (is_hardened ? ledgers::hardened : 0));
  }
  return path;
}

Result<ledgers::ExtendedKey> derive_child(const ledgers::ExtendedKey& parent, uint32_t step) {
  if (auto child = parent.child(step)) return std::move(*child);
  return bad_descriptor("Cannot derive script without private keys");
}

Bytes fingerprint_of(BytesView public_key) { return Bytes(hash160(public_key).view().substr(0, fingerprint_bytes)); }

/// `steps` follow the key. The last one may be a range.
Status derive_along(std::string_view steps, Descriptor::Key& key) {
  if (steps.ends_with("/*")) key.range_offset = 0;
  if (steps.ends_with("/*h") || steps.ends_with("/*'")) key.range_offset = ledgers::hardened;
  TRY(const auto path, parse_path(key.range_offset ? steps.substr(0, steps.rfind('/')) : steps));
  for (const uint32_t step : path) {
    TRY(key.key, derive_child(key.key, step));
    key.origin.path.push_back(step);
  }
  return {};
}

/// [fingerprint/path]key/path. Appends the same to the descriptor's public text, with a public key.
Status add_descriptor_key(std::string_view text, Descriptor& descriptor) {
  Descriptor::Key added;
  if (text.starts_with('[')) {
    const size_t end = text.find(']');
    const std::string_view origin = text.substr(1, end - 1), digits = origin.substr(0, origin.find('/'));
    if (end == text.npos || digits.size() != 2 * fingerprint_bytes || !from_hex(digits, added.origin.fingerprint))
      return bad_descriptor("a key origin is a fingerprint of 4 bytes and a path, in brackets");
    TRY(added.origin.path, parse_path(origin.substr(digits.size())));
    descriptor.public_text += text.substr(0, end + 1);
    text.remove_prefix(end + 1);
  }
  const std::string_view key = text.substr(0, text.find('/')), steps = text.substr(key.size());
  const bool is_taproot = descriptor.function == "tr";
  const auto extended = parse_extended_key(key);
  const auto secret = parse_private_key(text);
  const auto pair = secret ? ledgers::ExtendedKey::of_private(*secret, {}) : std::nullopt;
  Bytes bytes;
  if (extended) {
    added.key = extended->key;
    descriptor.public_text.append(extended->public_text).append(steps);
  } else if (pair) {
    added.key = *pair;
    descriptor.public_text += to_hex(added.key.public_key.substr(is_taproot ? 1 : 0));
  } else if ((text.size() == 66 || (text.size() == 64 && is_taproot)) && from_hex(text, bytes)) {
    added.key.public_key = bytes.size() == sizeof(Hash) ? '\2' + bytes : bytes;
    descriptor.public_text += text;
  } else {
    return fail(ErrorCode::invalid_argument, "key '{}' is not valid", ledgers::shown(text, 120));
  }
  if (added.origin.fingerprint.empty()) added.origin.fingerprint = fingerprint_of(added.key.public_key);
  TRY_STATUS(derive_along(steps, added));
  descriptor.keys.push_back(std::move(added));
  return {};
}

Status add_multisig_keys(std::string_view text, Descriptor& descriptor) {
  const std::string_view count = text.substr(0, text.find(','));
  const auto [end, error] = std::from_chars(count.begin(), count.end(), descriptor.signatures);
  const auto keys = static_cast<size_t>(std::ranges::count(text, ','));
  const size_t most = descriptor.in_sh && !descriptor.in_wsh ? script_hash_keys_max : described_keys_max;
  if (error != std::errc() || end != count.end() || descriptor.signatures < 1 || descriptor.signatures > keys ||
      keys > most)
    return fail(ErrorCode::invalid_argument, "a multisig has 1 to {} keys, and a threshold from 1 to their number",
                most);
  descriptor.public_text += count;
  for (const auto key : std::views::split(text, ',') | std::views::drop(1)) {
    descriptor.public_text += ',';
    TRY_STATUS(add_descriptor_key(std::string_view(key), descriptor));
  }
  return {};
}

Status parse_functions(std::string_view text, Descriptor& descriptor) {
  const auto unwrap = [&](std::string_view name) {
    const auto content = content_of(text, name);
    if (!content) return false;
    descriptor.public_text.append(name).append("(");
    text = *content;
    return true;
  };
  descriptor.in_sh = unwrap("sh");
  descriptor.in_wsh = unwrap("wsh");
  const std::string& name = descriptor.function = text.substr(0, text.find('('));
  const bool is_multisig = name == "multi" || name == "sortedmulti";
  const bool is_top_only = name == "addr" || name == "raw" || name == "tr" || name == "combo";
  const bool fits = is_multisig || name == "pk" || name == "pkh" || (name == "wpkh" && !descriptor.in_wsh) ||
                    (is_top_only && !descriptor.in_sh && !descriptor.in_wsh);
  if (!fits || !unwrap(name))
    return fail(ErrorCode::invalid_argument, "'{}' is not a valid descriptor function here", ledgers::shown(name));
  if (name == "addr") {
    TRY(descriptor.script, script_of(text));
  } else if (name == "raw") {
    if (!from_hex(text, descriptor.script)) return bad_descriptor("Raw script is not hex");
  } else {
    TRY_STATUS(is_multisig ? add_multisig_keys(text, descriptor) : add_descriptor_key(text, descriptor));
  }
  if (!descriptor.is_solvable()) descriptor.public_text += text;
  descriptor.public_text.append(1 + (descriptor.in_sh ? 1 : 0) + (descriptor.in_wsh ? 1 : 0), ')');
  return {};
}

/// Of the function within sh and wsh.
Result<std::vector<Bytes>> inner_scripts(const Descriptor& descriptor, const std::vector<DescribedKey>& keys) {
  using Scripts = std::vector<Bytes>;
  const std::string& name = descriptor.function;
  if (name.ends_with("multi")) {
    Bytes script;
    write_push(script, static_cast<int64_t>(descriptor.signatures));
    for (const DescribedKey& key : keys) write_push(script, key.public_key);
    write_push(script, static_cast<int64_t>(keys.size()));
    return Scripts{script + static_cast<char>(op_checkmultisig)};
  }
  const Bytes& key = keys[0].public_key;
  const Hash160 key_hash = hash160(key);
  const Bytes witness = pay_to_witness(0, key_hash.view());
  if (name == "pk") return Scripts{pay_to_key(key)};
  if (name == "pkh") return Scripts{pay_to_key_hash(key_hash)};
  if (name == "wpkh") return Scripts{witness};
  if (name == "combo")
    return Scripts{pay_to_key(key), pay_to_key_hash(key_hash), witness, pay_to_script_hash(hash160(witness))};
  const auto output_key = taproot_output_key(from_bytes<Hash>(BytesView(key).substr(1)), std::nullopt);
  if (!output_key) return bad_descriptor("this is no public key");
  return Scripts{pay_to_witness(1, output_key->x.view())};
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
  Descriptor descriptor{.text = std::string(body)};
  TRY_STATUS(parse_functions(body, descriptor));
  return descriptor;
}

std::string KeyOrigin::path_text() const {
  std::string text;
  for (const uint32_t step : path)
    text += fmt::format("/{}{}", step & ~ledgers::hardened, step >= ledgers::hardened ? "h" : "");
  return text;
}

bool Descriptor::is_ranged() const {
  return std::ranges::any_of(keys, [](const Key& each) { return each.range_offset.has_value(); });
}

size_t Descriptor::private_keys() const {
  return static_cast<size_t>(
      std::ranges::count_if(keys, [](const Key& each) { return each.key.private_key.has_value(); }));
}

Result<Expansion> Descriptor::expand(uint32_t index) const {
  if (!is_solvable()) return Expansion{.scripts = {script}, .text = text};
  Expansion made;
  for (Key each : keys) {
    if (each.range_offset) {
      each.origin.path.push_back(index | *each.range_offset);
      TRY(each.key, derive_child(each.key, each.origin.path.back()));
    }
    made.keys.push_back({std::move(each.key.public_key), each.key.private_key, std::move(each.origin)});
  }
  if (function == "sortedmulti") std::ranges::sort(made.keys, {}, &DescribedKey::public_key);
  TRY(made.scripts, inner_scripts(*this, made.keys));
  std::string arguments = function.ends_with("multi") ? std::to_string(signatures) : "";
  for (const DescribedKey& key : made.keys) {
    arguments += fmt::format("{}[{}{}]{}", arguments.empty() ? "" : ",", to_hex(key.origin.fingerprint),
                             key.origin.path_text(), to_hex(key.public_key.substr(function == "tr" ? 1 : 0)));
  }
  made.text = fmt::format("{}({})", function == "sortedmulti" ? "multi" : function, arguments);
  Bytes& outer = made.scripts[0];
  if (in_wsh) {
    made.witness_script = std::exchange(outer, pay_to_witness(0, sha256(outer).view()));
    made.text = "wsh(" + made.text + ")";
  }
  if (in_sh) {
    made.redeem_script = std::exchange(outer, pay_to_script_hash(hash160(outer)));
    made.text = "sh(" + made.text + ")";
  }
  if (function == "combo") made.redeem_script = made.scripts[2];
  return made;
}

std::string describe(BytesView script) {
  const auto address = address_of(script);
  return with_checksum(address ? "addr(" + *address + ")" : "raw(" + to_hex(script) + ")");
}

}  // namespace asterism::bitcoin
